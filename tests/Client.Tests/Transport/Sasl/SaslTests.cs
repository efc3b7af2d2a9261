using Coordination.Server;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class SaslTests(SaslTests.SecuredServer secured) : SaslContract, IClassFixture<SaslTests.SecuredServer>
{
    protected override string Server => secured.Server.ConnectionString;

    protected override TimeProvider? Clock => null;

    public sealed class SecuredServer : IAsyncLifetime
    {
        public EmbeddedServer Server { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Server = await EmbeddedServer.StartAsync(new()
        {
            TimeProvider = new FakeTimeProvider(),
            Configure = static options =>
            {
                options.Security.RequireSasl = true;
                options.Security.SaslUsers["alice"] = AlicePassword;
                options.Security.SaslUsers["bob"] = BobPassword;
            },
        });

        public ValueTask DisposeAsync() => Server.DisposeAsync();
    }
}
