// An OIDC provider that issues short-lived JWTs for client credentials. Arguments: PORT CLIENT_SECRET.
import { generateKeyPairSync } from 'node:crypto';
import Provider from 'oidc-provider';

const [port, secret] = process.argv.slice(2);
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });

new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: 'nyala', client_secret: secret, grant_types: ['client_credentials'], redirect_uris: [], response_types: [] }],
  jwks: { keys: [privateKey.export({ format: 'jwk' })] },
  ttl: { ClientCredentials: 6 },
  features: {
    clientCredentials: { enabled: true },
    devInteractions: { enabled: false },
    resourceIndicators: {
      defaultResource: () => 'urn:kafka',
      // Without the scope kafka, the token has an audience that the broker rejects.
      getResourceServerInfo: (ctx) => ({ scope: 'kafka', audience: ctx.oidc.params.scope ?? 'other', accessTokenFormat: 'jwt' }),
    },
  },
}).listen(port, '127.0.0.1');
