using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests DIGEST-MD5 against Apache ZooKeeper with <c>sessionRequireClientSASLAuth</c>.</summary>
public sealed class ApacheSaslTests(ApacheSaslTests.SecuredServer secured) : SaslContract, IClassFixture<ApacheSaslTests.SecuredServer>
{
    protected override string Server
    {
        get
        {
            Peers.Require(Peer.Apache);
            return secured.Server!.ConnectionString;
        }
    }

    public sealed class SecuredServer : IAsyncLifetime
    {
        private readonly TempDirectory _files = new("sasl-");

        public ApacheServer? Server { get; private set; }

        public async ValueTask InitializeAsync()
        {
            if (!Peers.Has(Peer.Apache))
                return;

            string jaas = _files.Combine("jaas.conf");
            await File.WriteAllTextAsync(jaas, $$"""
                Server {
                    org.apache.zookeeper.server.auth.DigestLoginModule required
                    user_alice="{{AlicePassword.Replace("\"", "\\\"", StringComparison.Ordinal)}}" user_bob="{{BobPassword}}";
                };
                """);
            Server = await ApacheServer.StartAsync(new()
            {
                Configuration = new Dictionary<string, string>
                {
                    ["authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
                    ["sessionRequireClientSASLAuth"] = "true",
                    ["maxSessionTimeout"] = "60000",
                },
                SystemProperties = new Dictionary<string, string> { ["java.security.auth.login.config"] = jaas },
            });
        }

        public async ValueTask DisposeAsync()
        {
            if (Server is not null)
                await Server.DisposeAsync();
            _files.Dispose();
        }
    }
}
