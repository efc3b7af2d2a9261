using Coordination.Testing;

namespace Coordination.Platform.Tests;

/// <summary>Tests an embedded server's use of its data directory on each target platform.</summary>
public sealed class ServerTests(Launcher launcher) : IDisposable
{
    private const int Refused = 2;

    private readonly TempDirectory _directory = new();

    [Theory]
    [InlineData(Target.Linux, Target.Portable)]
    [InlineData(Target.Portable, Target.Linux)]
    [InlineData(Target.Portable, Target.Portable)]
    [InlineData(Target.PortableWithoutFileLocking, Target.PortableWithoutFileLocking)]
    [InlineData(Target.LinuxWithoutStatx, Target.LinuxWithoutStatx)]
    [InlineData(Target.Wine, Target.Wine)]
    public async Task A_second_server_can_open_a_data_directory_only_after_the_first_is_killed(Target first, Target second)
    {
        string data = Launcher.PathOn(first, _directory.Path);
        await using (RunningProcess owner = await launcher.StartAsync(first, Application.Probe, "serve", data))
        {
            string line = await owner.WaitForLineAsync(static line => line.Contains("serving", StringComparison.Ordinal), Hang.Limit);
            string process = line["serving: ".Length..line.IndexOf(',', StringComparison.Ordinal)];

            Assert.Contains($"in use by {process},", await launcher.RunAsync(second, Refused, "serve", data), StringComparison.Ordinal);
            owner.Kill();
        }

        Assert.EndsWith("znodes 2", await launcher.RunAsync(second, 0, "serve", data), StringComparison.Ordinal);
    }

    /// <summary>Version 0.1.0 takes an exclusive flock on the lock file, so the flock command can stand in for that version.</summary>
    [Theory]
    [InlineData(Target.Linux)]
    [InlineData(Target.Portable)]
    public async Task The_data_directory_lock_is_an_exclusive_flock_compatible_with_earlier_releases(Target target)
    {
        string file = _directory.Combine("coordination.lock");
        await using (RunningProcess released = RunningProcess.Start("flock", [file, "sh", "-c", "echo locked; cat"]))
        {
            await released.WaitForTextAsync("locked", Hang.Limit);
            await launcher.RunAsync(target, Refused, "serve", _directory.Path);
            released.CloseInput();
            await released.WaitForExitAsync();
        }

        await using RunningProcess server = await launcher.StartAsync(target, Application.Probe, "serve", _directory.Path);
        await server.WaitForTextAsync("serving", Hang.Limit);
        Assert.Equal(1, (await ProcessRunner.RunAsync("flock", ["--nonblock", "--shared", file, "true"])).ExitCode);
    }

    [Theory]
    [InlineData(Target.Portable, "")]
    [InlineData(Target.LinuxWithoutStatx, "")]
    [InlineData(Target.Wine, "")]
    [InlineData(Target.Wine, @"\\?\")]
    public async Task An_embedded_server_restarts_with_its_data(Target target, string pathPrefix)
    {
        string data = pathPrefix + Launcher.PathOn(target, _directory.Combine("new/data"));

        Assert.Equal("znodes 60", await launcher.RunAsync(target, 0, "restart", data));
    }

    /// <summary>Wine implements FlushFileBuffers with fsync, so strace can observe the flush.</summary>
    [Fact]
    public async Task On_Windows_the_server_flushes_the_directory_after_creating_a_log_file()
    {
        Peers.Require(Peer.Strace);
        WinePrefix wine = await launcher.GetWineAsync();
        string[] strace = [Peers.Strace, "--follow-forks", "--seccomp-bpf", "--decode-fds", "--trace=fsync"];
        await using RunningProcess probe = wine.Start(Application.Probe, ["serve", WinePrefix.WindowsPath(_directory.Path)], strace);
        probe.CloseInput();
        await probe.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Matches(@"(?s)fsync\(\d+<[^>]*/tmp-log\.1>.*fsync\(\d+<[^>]*/version-2>", probe.Error);
    }

    [Fact]
    public async Task A_named_pipe_in_the_data_directory_is_rejected_even_if_the_C_library_has_no_statx_function()
    {
        Directory.CreateDirectory(_directory.Combine("version-2"));
        await ProcessRunner.CheckAsync("mkfifo", [_directory.Combine("version-2/snapshot.1")]);

        string rejection = await launcher.RunAsync(Target.LinuxWithoutStatx, Refused, "serve", _directory.Path);

        Assert.Contains("not a regular file", rejection, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Target.Portable)]
    [InlineData(Target.Wine)]
    public async Task An_ensemble_survives_the_loss_of_its_leader_and_its_members_catch_up(Target target) => Assert.Equal(
        "former leader: 41\nemptied follower: 42", await launcher.RunAsync(target, 0, "ensemble", Launcher.PathOn(target, _directory.Path)));

    public void Dispose() => _directory.Dispose();
}
