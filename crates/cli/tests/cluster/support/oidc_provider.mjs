// Arguments: the library, the address to listen on, and the console's callback. Any password is accepted.
import { randomUUID } from "node:crypto";

const [library, address, callback] = process.argv.slice(1);
const { default: Provider } = await import(library);
const provider = new Provider(`http://${address}`, {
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
const [host, port] = address.split(":");
provider.listen(port, host, () => console.log("listening"));
