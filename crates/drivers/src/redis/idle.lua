-- One step of a search for a key of a client that was used within the last seconds. It returns the next cursor, and whether it has found one.
local database, cursor, seconds = ARGV[1], ARGV[2], tonumber(ARGV[3])

redis.call("SELECT", database)
local step = redis.call("SCAN", cursor, "COUNT", 5000)
for _, key in ipairs(step[2]) do
  local idle = redis.call("OBJECT", "IDLETIME", key)
  if idle and idle < seconds and key ~= "baton:lineage" and not key:find("^baton:canary:") then
    return {step[1], 1}
  end
end
return {step[1], 0}
