global using static Scene;

static class Scene
{
    public static Task SendAsync(ReadOnlyMemory<byte> mail, CancellationToken cancellationToken) => Task.CompletedTask;
    public static Task RebuildIndexAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
