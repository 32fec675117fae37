// Arguments: the library, and the console's callback. It prints its address. Any password is accepted.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";

const [library, callback] = process.argv.slice(1);
const { default: Provider } = await import(library);
const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;
const provider = new Provider(issuer, {
  clients: [{ client_id: "baton", token_endpoint_auth_method: "none", redirect_uris: [callback] }],
  pkce: { required: () => true },
  claims: { profile: ["preferred_username"], groups: ["groups"] },
  conformIdTokenClaims: false,
  findAccount: (_, name) => ({
    accountId: name,
    // More groups than a cookie holds.
    claims: () => ({ sub: name, preferred_username: name, groups: [`team-${name}`, ...Array.from({ length: 150 }, () => randomUUID())] }),
  }),
});
server.on("request", provider.callback());
console.log(issuer);
