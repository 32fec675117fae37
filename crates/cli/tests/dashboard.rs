//! The dashboard follows the table of metrics in the manual.

#[path = "../generated.rs"]
mod generated;

use serde_json::json;

use self::generated::{assert_current, project};

/// `baton_disk_free_bytes` as people say it: Disk free.
fn title(metric: &str) -> String {
    let name = metric.trim_start_matches("baton_");
    let (before, name) = match name.strip_suffix("_timestamp_seconds") {
        Some(name) if name.ends_with("_expiry") => ("time until ", name),
        Some(name) => ("time since ", name),
        None => ("", name),
    };
    let units = ["_total", "_bytes", "_seconds", "_ratio"];
    let name = units.iter().fold(name, |name, unit| name.strip_suffix(unit).unwrap_or(name));
    let title = format!("{before}{}", name.replace('_', " "));
    format!("{}{}", title[..1].to_uppercase(), &title[1..])
}

/// A dashboard for Grafana with one panel for each metric in `metrics.md`, in the order of its table.
#[test]
fn the_dashboard_shows_every_metric() {
    let docs =
        std::fs::read_to_string(project().join("cluster/docs/reference/metrics.md")).expect("the page");
    let rows = docs.lines().filter_map(|line| line.strip_prefix("| `baton_")?.strip_suffix(" |"));
    let rows: Vec<_> = rows.filter_map(|row| row.split_once("` | ")).collect();
    assert!(rows.len() > 15, "the table of metrics is read: {rows:?}");
    let panels = rows.iter().enumerate().map(|(at, (metric, meaning))| {
        let (name, labels) = metric.trim_end_matches('}').split_once('{').unwrap_or((metric, ""));
        let name = format!("baton_{name}");
        // Every coordinator knows the same of runs and agents.
        let by = if labels.is_empty() { "instance" } else { labels };
        let of = format!("{name}{{cluster=\"$cluster\"}}");
        let (expression, unit) = match &name {
            name if name.ends_with("_duration_seconds") => {
                let by = if labels.is_empty() { String::new() } else { format!(", {labels}") };
                let of = of.replacen('{', "_bucket{", 1);
                (format!("histogram_quantile(0.99, sum by (le{by}) (rate({of}[5m])))"), "s")
            }
            name if name.ends_with("_total") => (format!("max by ({by}) (increase({of}[1h]))"), "short"),
            name if name.ends_with("_expiry_timestamp_seconds") => {
                (format!("clamp_min(max by ({by}) ({of}) - time(), 0)"), "s")
            }
            // 0 stands for never, which has no age.
            name if name.ends_with("_timestamp_seconds") => {
                (format!("time() - (max by ({by}) ({of}) > 0)"), "s")
            }
            name if name.ends_with("_seconds") => (format!("max by ({by}) ({of})"), "s"),
            name if name.ends_with("_ratio") => (format!("min by ({by}) ({of})"), "percentunit"),
            name if name.ends_with("_health") => (format!("sum by (health) (max by ({by}) ({of}))"), "short"),
            name if name.ends_with("_bytes") => (format!("max by ({by}) ({of})"), "bytes"),
            _ => (format!("max by ({by}) ({of})"), "short"),
        };
        let by = if name.ends_with("_health") { "health" } else { by };
        let legend: Vec<_> = by.split(',').map(|label| format!("{{{{{label}}}}}")).collect();
        json!({
            "id": at + 1, "type": "timeseries", "title": title(&name),
            "description": format!("{name}: {meaning}"),
            "gridPos": {"x": at % 3 * 8, "y": at / 3 * 7, "w": 8, "h": 7},
            "datasource": {"type": "prometheus", "uid": "${source}"},
            "fieldConfig": {"defaults": {"unit": unit}, "overrides": []},
            "targets": [{"refId": "A", "expr": expression, "legendFormat": legend.join(" ")}]
        })
    });
    let dashboard = json!({
        "title": "Baton", "uid": "baton", "schemaVersion": 39, "editable": true, "refresh": "30s",
        "time": {"from": "now-6h", "to": "now"},
        "templating": {"list": [
            {"name": "source", "type": "datasource", "query": "prometheus"},
            {"name": "cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${source}"},
             "query": "label_values(baton_has_leader, cluster)", "refresh": 2}
        ]},
        "panels": panels.collect::<Vec<_>>()
    });
    let written = serde_json::to_string_pretty(&dashboard).expect("JSON") + "\n";
    assert_current("cluster/monitoring/dashboard.json", &written);
}
