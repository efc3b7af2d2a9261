namespace Coordination.Recipes.Tests;

public sealed class ConnectFailureTests
{
    [Fact]
    public void Timeout_proves_a_failed_connection_only_if_the_handler_has_no_other_timeout()
    {
        TaskCanceledException timeout = new("The operation was canceled.", new TimeoutException());
        using SocketsHttpHandler sockets = new();
        using HttpClientHandler client = new();
        using DerivedHandler derived = new();

        Assert.True(ConnectFailure.Is(timeout, sockets));
        Assert.True(ConnectFailure.Is(timeout, client));
        Assert.False(ConnectFailure.Is(timeout, derived));
    }

    private sealed class DerivedHandler : HttpClientHandler;
}
