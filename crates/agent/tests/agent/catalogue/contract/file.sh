# A file.
params() { lines "path=$T/motd" text=closed; }
absent() { echo "path=$T/no-such/motd"; }
shows_effect() { prints closed cat motd; }
