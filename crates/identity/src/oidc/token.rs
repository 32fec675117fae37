//! Checks ID tokens: JSON Web Tokens, signed by the provider.

use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{DecodingKey, Validation, decode, decode_header};
use serde::Deserialize;
use serde_json::Value;

use super::Provider;
use super::verifier::RING;
use crate::Error;
use crate::name::{group, is_word};

/// How far the provider's clock may be ahead or behind, seconds.
const MAX_CLOCK_SKEW_S: u64 = 60;

/// The keys of a provider, by their ids.
#[derive(Debug, Clone, Deserialize)]
pub struct Keys {
    keys: Vec<Key>,
}

#[derive(Debug, Clone, Deserialize)]
struct Key {
    kty: String,
    kid: Option<String>,
    n: Option<String>,
    e: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

/// The person who logged in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Person {
    /// The account's id, which the provider never reuses.
    pub id: String,
    /// What the provider calls the person. Others may have had this name before.
    pub name: String,
    /// The person's groups, according to the provider.
    pub groups: Vec<String>,
}

/// Verifies a token and returns the person that it names.
///
/// # Errors
/// If the provider has not signed it, if it is for another client, or if it has expired.
pub fn read(token: &str, keys: &Keys, provider: &Provider) -> Result<Person, Error> {
    let wrong = |why: &str| Error(format!("the login at {} is not valid: {why}", provider.issuer));
    let claims = verify(token, keys, provider).map_err(|kind| wrong(describe(&kind)))?;
    let text = |claim: &str| claims[claim].as_str();
    let is_shared = claims["aud"].as_array().is_some_and(|all| all.iter().any(|one| *one != provider.client));
    if text("azp").map_or(is_shared, |party| party != provider.client) {
        return Err(wrong(describe(&ErrorKind::InvalidAudience)));
    }
    // Entra leaves out more than 200 groups. The person would have no role, and would not know why.
    if !claims["_claim_names"][&provider.groups].is_null() {
        return Err(wrong(
            "the person has too many groups for a token; let the provider send only the groups that are assigned to Baton",
        ));
    }
    // Anyone can enter any email address. Some providers omit the claim, and some send it as a string.
    let is_unverified = claims["email_verified"] == false || claims["email_verified"] == "false";
    let email = text("email").filter(|_| !is_unverified);
    let names = [text("preferred_username"), email, text("sub")];
    let name = names
        .into_iter()
        .flatten()
        .find(|name| is_word(name))
        .ok_or_else(|| wrong("its token has no usable name"))?;
    let id = text("sub").unwrap_or_default();
    if !(1..=255).contains(&id.len()) || id.contains(char::is_control) {
        return Err(wrong("the `sub` of its token is not a valid id"));
    }
    // Some providers write a single group without a list.
    let groups = match &claims[&provider.groups] {
        Value::Array(groups) => groups.as_slice(),
        one => std::slice::from_ref(one),
    };
    let groups = groups.iter().filter_map(Value::as_str).filter_map(group);
    Ok(Person { id: id.to_owned(), name: name.to_owned(), groups: groups.map(str::to_owned).collect() })
}

/// Returns the claims of a valid token.
fn verify(token: &str, keys: &Keys, provider: &Provider) -> Result<Value, ErrorKind> {
    // Only the first call installs it.
    let _ = RING.install_default();
    let header = decode_header(token).map_err(|error| error.into_kind())?;
    // The verifier refuses all algorithms but RS256 and ES256.
    let mut validation = Validation::new(header.alg);
    validation.leeway = MAX_CLOCK_SKEW_S;
    validation.validate_nbf = true;
    validation.set_issuer(&[&provider.issuer]);
    validation.set_audience(&[&provider.client]);
    validation.set_required_spec_claims(&["iss", "aud", "exp", "sub"]);
    let fitting = keys.keys.iter().filter(|key| header.kid.is_none() || key.kid == header.kid);
    for key in fitting.filter_map(Key::decode) {
        match decode::<Value>(token, &key, &validation).map_err(|error| error.into_kind()) {
            Err(ErrorKind::InvalidSignature) => {}
            // The library also accepts a list of issuers, which OpenID Connect does not.
            Ok(token) if !token.claims["iss"].is_string() => return Err(ErrorKind::InvalidIssuer),
            Ok(token) if !token.claims["iat"].is_number() => {
                return Err(ErrorKind::MissingRequiredClaim("iat".into()));
            }
            decoded => return decoded.map(|token| token.claims),
        }
    }
    Err(ErrorKind::InvalidSignature)
}

fn describe(error: &ErrorKind) -> &'static str {
    match error {
        ErrorKind::InvalidSignature => "no key of the provider has signed its token with RS256 or ES256",
        ErrorKind::InvalidIssuer => "another provider has issued its token",
        ErrorKind::InvalidAudience => "its token is for another program",
        ErrorKind::ExpiredSignature => "its token has expired",
        ErrorKind::ImmatureSignature => {
            "its token is not valid yet; compare the clocks of the provider and the coordinators"
        }
        ErrorKind::MissingRequiredClaim(_) => "its token lacks a valid `iss`, `sub`, `aud`, `iat` or `exp`",
        _ => "its token is damaged, or no key has signed it",
    }
}

impl Key {
    fn decode(&self) -> Option<DecodingKey> {
        match self.kty.as_str() {
            "RSA" => DecodingKey::from_rsa_components(self.n.as_ref()?, self.e.as_ref()?).ok(),
            "EC" => DecodingKey::from_ec_components(self.x.as_ref()?, self.y.as_ref()?).ok(),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
    use jsonwebtoken::get_current_timestamp;
    use ring::rand::SystemRandom;
    use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};

    use super::*;

    /// The modulus of an RSA key, and a token without `kid` that this key has signed. It expires in the year 3000.
    const MODULUS: &str = "\
        mPLLDSv3l62XnPY_ipXt1F-pr18MLRmDcTCGPpiEuB-d5jb8MhE0hYBnaLaRBitHFnvwEX-cIXGUcXFIuQn9r3jTRXcMxV-gMvv7\
        NxwkGOYsyMq1q5QjmH4_ZKCUhKv-xvkp70iZH7YkkOgeftt_Ek9PQQo-ksOxMiIRyjBTXEbg0E51IE1E11K4swuKmr51naNXSAvV\
        6R-F_lqC9JEr5xJ1HDk257_s9-8eUcFv3i86EpHJ6HNKPHwf77Kp1iuziv6swdVJ6qfSBaYKIOLf2E7GfUH2_XL4m2uWr2RvGawL\
        yxqT2C0B1ayhJw--90pCl2f-1jnujWRdtLcLwZ-qWw";
    const RSA_TOKEN: &str = "\
        eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiJodHRwczovL2lkLmV4YW1wbGUiLCJhdWQiOiJiYXRvbiIsImlhdCI6MSwiZXhwIjozMjU\
        wMzY4MDAwMCwic3ViIjoiNyJ9.iM82o5sH9kDPGe0BCcrRlpPjBBBboRwP2mrCEbj4K168ejd94OSn4DDrV6mU8Cdo971Yyov5H1\
        Cn_bd_JWZ-2hKiMGNe6TTN9RyFiRNtpT3DdoT3dfU06by_z142bfSmwUhXgsxnqWhaefUABWW3eyd0xB1dBbZwW4R0RW9PbqQ3sl\
        6l1ik5EEjK2VA4vO3coPzcG1YRNLnH5kpKrYP37BydRzww_D60E4qp_JkeBJDAkfqBt5BrkKXaiu_OqhDMb0oI7jiQ0-LWiXlndb\
        _9bHEHfquHtXljH6VF3eT5-eNYT1q2AUQi79AAP-8dmvIlMLHNt11XO2UsQWLwVPJv1g";

    fn provider() -> Provider {
        Provider { issuer: "https://id.example".into(), client: "baton".into(), groups: "groups".into() }
    }

    #[test]
    fn a_token_without_a_key_id_is_checked_with_every_key() {
        let rsa = |n: &str| serde_json::json!({"kty": "RSA", "n": n, "e": "AQAB"});
        let unknown = serde_json::json!({"kty": "OKP", "x": "AA"});
        let other = rsa(&format!("{}{}", MODULUS[..8].repeat(2), &MODULUS[16..]));
        let read = |keys: Value| {
            let keys = serde_json::from_value(serde_json::json!({"keys": keys})).unwrap();
            read(RSA_TOKEN, &keys, &provider()).map(|person| person.id).map_err(|error| error.0)
        };
        assert_eq!(read(serde_json::json!([unknown, other, rsa(MODULUS)])), Ok("7".into()));
        let padded = BASE64.encode([vec![0], BASE64.decode(MODULUS).unwrap()].concat());
        assert_eq!(read(serde_json::json!([rsa(&padded)])), Ok("7".into()));
        assert!(read(serde_json::json!([unknown, other])).unwrap_err().contains("no key of the provider"));
    }

    #[test]
    fn only_a_fresh_token_of_the_provider_for_this_cluster_counts() {
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &random).unwrap();
        let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, key.as_ref(), &random).unwrap();
        let point = key.public_key().as_ref();
        let (x, y) = (BASE64.encode(&point[1..33]), BASE64.encode(&point[33..]));
        let keys = format!(r#"{{"keys": [{{"kty": "EC", "kid": "1", "x": "{x}", "y": "{y}"}}]}}"#);
        let keys: Keys = serde_json::from_str(&keys).unwrap();
        let now_s = get_current_timestamp();
        let encode = |claims: &str| BASE64.encode(claims.replace("LATER", &(now_s + 3600).to_string()));
        let sign = |head: &str, claims: &str| {
            let text = format!("{}.{}", BASE64.encode(head), encode(claims));
            let signature = key.sign(&random, text.as_bytes()).unwrap();
            format!("{text}.{}", BASE64.encode(signature))
        };
        let claims = r#"{"iss": "https://id.example", "aud": ["baton"], "iat": 1, "exp": LATER, "preferred_username": "ana",
            "sub": "7", "groups": ["/sre", "/shop/leads", "baton:admins", "/baton:admins", "On Call"]}"#;
        let head = r#"{"alg": "ES256", "kid": "1"}"#;
        let read = |token: &str| read(token, &keys, &provider()).map_err(|error| error.0);
        // A group at the provider must not make anyone an administrator.
        let person = |name: &str, groups: &[&str]| {
            let groups = groups.iter().map(|group| (*group).to_owned()).collect();
            Ok(Person { id: "7".into(), name: name.into(), groups })
        };
        assert_eq!(read(&sign(head, claims)), person("ana", &["sre", "shop/leads", "On Call"]));
        let other = |claims: &str| {
            let common = r#""iss": "https://id.example", "aud": "baton", "iat": 1, "exp": LATER, "sub": "7""#;
            read(&sign(head, &format!("{{{common}, {claims}}}")))
        };
        assert_eq!(
            other(r#""email": "ana@shop.example", "groups": "sre""#),
            person("ana@shop.example", &["sre"])
        );
        assert_eq!(other(r#""email": "ben@shop.example", "email_verified": false"#), person("7", &[]));
        assert_eq!(other(r#""email": "ben@shop.example", "email_verified": "false""#), person("7", &[]));
        assert!(other(r#""azp": "wiki""#).unwrap_err().contains("for another program"));
        assert_eq!(other(r#""azp": "baton""#), person("7", &[]));
        assert!(other(r#""_claim_names": {"groups": "src1"}"#).unwrap_err().contains("too many groups"));
        let starting_in = |seconds: u64| other(&format!(r#""nbf": {}"#, now_s + seconds));
        assert!(starting_in(3600).unwrap_err().contains("not valid yet"));
        assert!(starting_in(10).is_ok(), "the provider's clock may be ahead");
        let refused = |token: String| read(&token).unwrap_err();
        let ending_at = |ends_s: u64| sign(head, &claims.replace("LATER", &ends_s.to_string()));
        assert!(refused(ending_at(now_s - 100)).contains("expired"));
        assert!(read(&ending_at(now_s - 1)).is_ok(), "the provider's clock may be behind");
        for claim in [r#""iss""#, r#""aud""#, r#""exp""#, r#""sub""#, r#""iat""#] {
            assert!(refused(sign(head, &claims.replace(claim, r#""other""#))).contains("lacks"), "{claim}");
        }
        assert!(refused(sign(head, &claims.replace("LATER", r#""LATER""#))).contains("lacks"));
        let shared = claims.replace(r#"["baton"]"#, r#"["baton", "wiki"]"#);
        assert!(refused(sign(head, &shared)).contains("another program"));
        assert!(read(&sign(head, &shared.replace(r#""iat""#, r#""azp": "baton", "iat""#))).is_ok());
        let issuers = claims.replace(r#""https://id.example""#, r#"["https://id.example"]"#);
        assert!(refused(sign(head, &issuers)).contains("another provider"));
        for head in [r#"{"alg": "ES256", "kid": "2"}"#, r#"{"alg": "HS256"}"#, r#"{"alg": "RS256"}"#] {
            assert!(refused(sign(head, claims)).contains("no key of the provider"), "{head}");
        }
        assert!(refused("not a token".into()).contains("damaged"));
        assert!(refused(sign(head, &claims.replace("baton\"]", "mail\"]"))).contains("another program"));
        assert!(refused(sign(head, &claims.replace("id.example", "evil"))).contains("another provider"));
        assert!(refused(sign(r#"{"alg": "none"}"#, claims)).contains("no key"));
        let forged = sign(head, claims).replace(&encode(claims), &encode(&claims.replace("ana", "kim")));
        assert!(refused(forged).contains("no key"));
    }
}
