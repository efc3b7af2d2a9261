using System.Net;

[assembly: AssemblyFixture(typeof(Coordination.Frameworks.Tests.ClosedNetwork))]

namespace Coordination.Frameworks.Tests;

/// <summary>Keeps HTTP requests on loopback, and fails the run if a framework falls back to a public address.</summary>
public sealed class ClosedNetwork : IAsyncLifetime, IWebProxy
{
    private readonly MockService _proxy = new();
    private Uri? _outside;

    public ICredentials? Credentials { get; set; }

    public bool IsBypassed(Uri host) => host.IsLoopback;

    public Uri GetProxy(Uri destination)
    {
        _outside = destination;
        return new(_proxy.Url);
    }

    public async ValueTask InitializeAsync()
    {
        await _proxy.StartAsync();
        HttpClient.DefaultProxy = this;
    }

    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        Assert.Null(_outside);
    }
}
