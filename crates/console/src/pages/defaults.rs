//! Defaults of parameters that depend on a service, such as `${services.shop.active}`.

use baton_client::Client;
use baton_client::view::OutlinedParam;

use crate::format;

/// The service and the word, `active` or `standby`, of a default such as `${services.shop.active}`.
fn parse_default(param: &OutlinedParam) -> Option<(&str, &str)> {
    param
        .default
        .as_ref()?
        .strip_prefix("${")?
        .strip_suffix('}')?
        .trim()
        .strip_prefix("services.")?
        .rsplit_once('.')
}

/// The parameter with the region that its default stands for. The form sends that region, so a run never goes in
/// another direction than the one that the visitor has seen.
pub(super) async fn resolve_default(client: &Client, param: &OutlinedParam) -> OutlinedParam {
    let Some((name, word)) = parse_default(param) else { return param.clone() };
    let service = client.get_service(name, true).await.unwrap_or_default().service;
    let default = service.defaults.get(word).cloned();
    let origin = match &default {
        Some(region) => format!("The {word} region of {name} is {region} now."),
        None => format!("No single region is the {word} one of {name} now, so enter one."),
    };
    let description = param.description.iter().map(|text| format::sentence(text)).chain([origin]);
    let choices =
        if param.choices.is_empty() { service.regions.into_keys().collect() } else { param.choices.clone() };
    let description = Some(description.collect::<Vec<_>>().join(" "));
    OutlinedParam { name: param.name.clone(), default, description, choices }
}
