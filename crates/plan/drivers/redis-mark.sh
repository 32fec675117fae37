# Offsets begin again at a restart, so the lineage and the position are in a key, which is copied and saved with the data.
# The primary raises the position by one step at each call. The bytes since then are added, up to the next step.
# shellcheck disable=SC2034,SC2154
mark_script='
local step, region, kept, id, is_promotion = 1e7, ARGV[1], ARGV[2], ARGV[3], ARGV[4] == "promote"
local info = redis.call("INFO", "replication") .. redis.call("INFO", "persistence") .. redis.call("INFO", "server")
local function field(name) return info:match("\n" .. name .. ":([^\r]*)") end
local function parse(text)
  local lineage, writer, replid, offset, position, changes, committed = text:match("^(%S+) (%S+) (%S+) (%d+) (%d+) (%d+) (%d+)$")
  return lineage and {text = text, lineage = lineage, writer = writer, replid = replid, offset = offset + 0, position = position + 0, changes = changes + 0, committed = committed + 0}
end
local is_primary, is_linked = field("role") == "master", field("master_link_status") == "up"
local replid, offset, changes = field("master_replid"), field("master_repl_offset") + 0, field("rdb_changes_since_last_save") + 0
local process, kept_text = kept:match("^(%S+) (.+)$")
local mark, old = parse(redis.call("GET", KEYS[1]) or ""), parse(kept_text or "")
-- A client may flush the key, and the server may evict it.
local is_continued = old and (is_primary and process == field("run_id") or is_linked and old.replid == replid)
if is_continued and (not mark or mark.position < old.position) then mark = old end
mark = mark or {text = "", lineage = "none", position = 0, committed = 0}
local position = mark.position
if mark.replid == replid then
  position = position + math.max(0, math.min(offset - mark.offset, step - 2))
elseif mark.writer == region and field("aof_enabled") == "1" then
  -- The append-only file also has the writes after the last step.
  position = position + step - 1
end
if is_primary then
  local lineage = mark.lineage
  if is_promotion or mark.writer ~= region then lineage = (lineage:match("^(.+)/") or id) .. "/" .. id end
  if mark.changes ~= changes then mark.committed = mark.committed + 1 end
  local text = string.format("%s %s %s %.0f %.0f %.0f %.0f", lineage, region, replid, offset, mark.position + step, changes + 1, mark.committed)
  -- After one write, a script may go on writing although the memory is full.
  redis.pcall("DEL", KEYS[1] .. ":none")
  local answer = redis.pcall("SET", KEYS[1], text)
  if not answer.err then
    mark, position = parse(text), mark.position + step
  elseif lineage ~= mark.lineage or not answer.err:find("MISCONF") and not answer.err:find("NOREPLICAS") then
    return answer
  end
end
return string.format("%s %s %.0f %s %.0f %s %s", is_primary and "primary" or "standby", mark.lineage, position, tostring(is_linked), mark.committed, field("run_id"), mark.text)'

# Sets `role`, `lineage`, `position`, `follows`, `committed` and `mark`.
read_mark() {
  kept=''
  [ ! -r "$data/baton.lineage" ] || read -r kept <"$data/baton.lineage" || :
  read -r id </proc/sys/kernel/random/uuid
  ask EVAL "$mark_script" 1 baton:lineage "$BATON_REGION" "$kept" "${id##*-}" "${1-}" || return
  read -r role lineage position follows committed mark <<END
$said
END
  [ "$mark" = "$kept" ] || remember "$data/baton.lineage" "$mark"
}
