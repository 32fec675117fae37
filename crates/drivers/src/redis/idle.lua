-- One step of a search for keys that were used within the last seconds. It returns the next cursor, and the idle times
-- of such keys of clients and of the canary.
local database, cursor, seconds = ARGV[1], ARGV[2], tonumber(ARGV[3])

redis.call("SELECT", database)
local step = redis.call("SCAN", cursor, "COUNT", 5000)
local of_clients, of_canary = {}, {}
for _, key in ipairs(step[2]) do
  local idle = redis.call("OBJECT", "IDLETIME", key)
  if idle and idle < seconds and key ~= "baton:lineage" then
    table.insert(key:find("^baton:canary:") and of_canary or of_clients, idle)
  end
end
return {step[1], of_clients, of_canary}
