using Coordination.Testing;

namespace Coordination.Platform.Tests;

public sealed class RecoveryTests(Launcher launcher)
{
    [Theory]
    [InlineData(Target.Linux)]
    [InlineData(Target.Wine)]
    public async Task A_killed_application_with_an_embedded_server_gets_its_lock_again(Target target)
    {
        using var directory = new TempDirectory();
        string path = Launcher.PathOn(target, directory.Path);
        await using (RunningProcess holder = await launcher.StartAsync(target, Application.Probe, "recover", path))
        {
            await holder.WaitForTextAsync("exclusive", Hang.Limit);
            holder.Kill();
        }

        Assert.NotEmpty(Directory.GetFiles(directory.Combine("recovery")));
        Assert.Equal("exclusive: True", await launcher.RunAsync(target, 0, "recover", path));
    }
}
