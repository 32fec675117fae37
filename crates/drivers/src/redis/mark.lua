-- Reads the mark, and renews it on a primary. It is a script, so that no write of a client comes in between.
-- The primary raises the position by one step at each call. The bytes since then are added, up to the next step.
local STEP = 1e7
local key, region, kept, new_id, is_promotion = KEYS[1], ARGV[1], ARGV[2], ARGV[3], ARGV[4] == "true"

local info = redis.call("INFO", "replication") .. redis.call("INFO", "persistence") .. redis.call("INFO", "server")
local function field(name)
  return info:match("\n" .. name .. ":([^\r]*)")
end
local is_primary, is_linked = field("role") == "master", field("master_link_status") == "up"
local replid, offset = field("master_replid"), tonumber(field("master_repl_offset"))
local changes = tonumber(field("rdb_changes_since_last_save"))

local function parse(text)
  local parts = {text:match("^(%S+) (%S+) (%S+) (%d+) (%d+) (%d+) (%d+)$")}
  return parts[1] and {
    text = text,
    lineage = parts[1],
    writer = parts[2], -- the region that has written the mark
    replid = parts[3], -- the stream to which the offset belongs
    offset = tonumber(parts[4]),
    position = tonumber(parts[5]),
    changes = tonumber(parts[6]), -- the server's count of changes just after the mark
    committed = tonumber(parts[7]), -- the number of steps in which a client has written
  }
end

local run_id, kept_text = kept:gsub(" flushes=%d+$", ""):match("^(%S+) (.+)$")
local kept_flushes, flushes = tonumber(kept:match(" flushes=(%d+)$") or 0), 0
for calls in redis.call("INFO", "commandstats"):gmatch("cmdstat_flush%a+:calls=(%d+)") do
  flushes = flushes + tonumber(calls)
end

-- A client may flush the key, and the server may evict it. The agent's copy counts if the server has not lost data since.
local function find_mark()
  local stored, copy = parse(redis.call("GET", key) or ""), parse(kept_text or "")
  local is_same_process = run_id == field("run_id")
  -- A replica without a link may also be empty because a full copy has failed.
  local has_stream = is_linked or is_same_process and flushes > kept_flushes
  local is_continued = copy and (is_primary and is_same_process or has_stream and copy.replid == replid)
  if is_continued and (not stored or stored.position < copy.position) then
    flushes = kept_flushes
    return copy
  end
  return stored or {text = "", lineage = "none", position = 0, committed = 0}
end

local mark = find_mark()
local has_changed = mark.changes ~= changes
local position = mark.position
if mark.replid == replid then
  position = position + math.max(0, math.min(offset - mark.offset, STEP - 2))
elseif mark.writer == region and field("aof_enabled") == "1" then
  -- The append-only file also has writes after the last step. They cannot be counted, so it must not look older than a copy.
  position = position + STEP - 1
end

if is_primary then
  local lineage = mark.lineage
  if is_promotion or mark.writer ~= region then
    lineage = (lineage:match("^(.+)/") or new_id) .. "/" .. new_id
  end
  if has_changed then
    mark.committed = mark.committed + 1
  end
  local text = string.format("%s %s %s %.0f %.0f %.0f %.0f", lineage, region, replid, offset, mark.position + STEP, changes + 1, mark.committed)
  -- After one write, a script may go on writing although the memory is full.
  redis.pcall("DEL", key .. ":none")
  local answer = redis.pcall("SET", key, text)
  if not answer.err then
    mark, position = parse(text), mark.position + STEP
  elseif lineage ~= mark.lineage or not (answer.err:find("MISCONF") or answer.err:find("NOREPLICAS")) then
    return answer
  end
end

-- The agent's copy names the former process until this one has a role again.
local has_restarted = not is_primary and mark.writer == region and run_id ~= field("run_id")
local to_keep = has_restarted and kept or field("run_id") .. " " .. mark.text .. (flushes > 0 and " flushes=" .. flushes or "")

return {is_primary and 1 or 0, is_linked and 1 or 0, mark.writer == region and 1 or 0, has_restarted and 1 or 0, mark.lineage, position, mark.committed, to_keep,
  has_changed and 1 or 0, field("aof_enabled")}
