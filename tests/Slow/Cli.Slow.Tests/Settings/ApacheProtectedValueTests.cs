using Coordination.Cli.Tests.Settings;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Settings;

public sealed class ApacheProtectedValueTests(ApacheProtectedValueTests.Fixture fixture)
    : ProtectedValueContract(fixture.ConnectionString, TimeProvider.System, inherits: false), IClassFixture<ApacheProtectedValueTests.Fixture>
{
    public sealed class Fixture : IAsyncLifetime
    {
        private ApacheServer? _server;

        public string ConnectionString
        {
            get
            {
                Peers.Require(Peer.Apache);
                return _server!.ConnectionString;
            }
        }

        public async ValueTask InitializeAsync() => _server = Peers.Has(Peer.Apache) ? await ApacheServer.StartAsync() : null;

        public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;
    }
}
