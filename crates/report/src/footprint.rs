//! What attempts used and waited for, next to their limits.

use baton_client::view::Footprint;
use baton_plan::duration::describe;

/// The headings of [`cells`].
pub const HEADINGS: [&str; 6] = ["TIME", "CPU", "MEMORY", "READ", "WRITTEN", "WAITED FOR"];

/// The footprint of an attempt that took this long.
pub fn cells(footprint: &Footprint, elapsed_ms: u64) -> [String; 6] {
    let timeout = footprint.timeout_ms.map(|ms| format!(" of {}", describe(ms)));
    let cpus = footprint.cpus.map(|cpus| format!(" on {cpus} CPU{}", if cpus == 1 { "" } else { "s" }));
    let memory = footprint.memory_limit_bytes.map(|bytes| format!(" of {}", format_size(bytes)));
    [
        describe(elapsed_ms) + &timeout.unwrap_or_default(),
        describe(footprint.cpu_ms) + &cpus.unwrap_or_default(),
        format_size(footprint.peak_memory_bytes) + &memory.unwrap_or_default(),
        format_size(footprint.read_bytes),
        format_size(footprint.written_bytes),
        format_waits(footprint),
    ]
}

fn format_waits(footprint: &Footprint) -> String {
    let Footprint { cpu_wait_ms, memory_wait_ms, disk_wait_ms, .. } = *footprint;
    let waits = [("CPU", cpu_wait_ms), ("memory", memory_wait_ms), ("disk", disk_wait_ms)];
    let waits = waits
        .into_iter()
        .filter_map(|(name, ms)| Some(format!("{name} {}", describe(ms.filter(|ms| *ms > 0)?))));
    match waits.collect::<Vec<_>>().join(", ") {
        _ if cpu_wait_ms.is_none() => "not measured".to_owned(),
        waits if waits.is_empty() => "nothing".to_owned(),
        waits => waits,
    }
}

/// Bytes with two or three digits, as in `48 MiB`.
pub fn format_size(bytes: u64) -> String {
    let units = [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)];
    let Some((unit, shift)) = units.into_iter().find(|(_, shift)| bytes >> shift > 0) else {
        return format!("{bytes} B");
    };
    match ((u128::from(bytes) * 10) + (1 << (shift - 1))) >> shift {
        tenths @ ..100 => format!("{}.{} {unit}", tenths / 10, tenths % 10),
        tenths => format!("{} {unit}", (tenths + 5) / 10),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_value_stands_next_to_its_limit() {
        let footprint = Footprint {
            cpu_ms: 1200,
            peak_memory_bytes: 48 << 20,
            read_bytes: 0,
            written_bytes: 3 << 29,
            cpu_wait_ms: Some(30),
            memory_wait_ms: Some(0),
            disk_wait_ms: Some(8000),
            cpus: Some(2),
            memory_limit_bytes: Some(2 << 30),
            timeout_ms: Some(300_000),
        };
        assert_eq!(
            cells(&footprint, 9500),
            [
                "9.5 s of 5 min",
                "1.2 s on 2 CPUs",
                "48 MiB of 2.0 GiB",
                "0 B",
                "1.5 GiB",
                "CPU 30 ms, disk 8 s"
            ]
        );
        assert_eq!(cells(&Footprint::default(), 5)[5], "not measured");
    }
}
