using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Lets a build tool create a client although no server is configured, as is usual in CI. Every call fails at once.</summary>
internal sealed class AbsentEndpoint(BuildTool tool) : ICoordinationEndpoint
{
    public Task Ready => Task.FromException(
        new ConnectionUnavailableException($"No server is configured for {tool.Name}. Set ConnectionStrings:Coordination to use one."));

    public string ConnectionString => "";

    public bool IsTemporary => false;

    public void EnsureStarted()
    {
    }

    public void Attach(IAsyncDisposable client)
    {
    }
}
