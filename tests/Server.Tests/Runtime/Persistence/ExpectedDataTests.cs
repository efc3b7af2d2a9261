using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>
/// If automatic creation of the data directory or database is disabled, a server that is given a wrong path must not treat that path as an
/// empty database.
/// </summary>
public sealed class ExpectedDataTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Missing_data_directory_is_not_created_if_automatic_creation_is_disabled()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Combine("data"));
        options.CreateDataDirectory = false;
        DataDirectoryException rejection = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(options));
        Assert.Contains(_directory.Combine("data/version-2"), rejection.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_directory.Combine("data")));
    }

    [Fact]
    public async Task Empty_data_directory_is_initialized_only_if_it_has_an_initialize_file_which_is_then_deleted()
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path);
        options.CreateDatabase = false;
        string permission = _directory.Combine("initialize");
        DataDirectoryException rejection = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(options));
        Assert.Contains(permission, rejection.Message, StringComparison.Ordinal);

        await File.WriteAllTextAsync(permission, "", TestContext.Current.CancellationToken);
        await using (TestServer server = await TestServer.StartAsync(options))
        {
            using RawClient client = await server.ConnectAsync(10_000);
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [1])).Header.Error);
        }

        Assert.False(File.Exists(permission));
        await using (TestServer again = await TestServer.StartAsync(options))
        {
            using RawClient client = await again.ConnectAsync(10_000);
            Assert.NotNull(await client.ReadAsync("/a"));
        }
    }

    /// <summary>
    /// Both places are accepted because an Apache server looks for the <c>initialize</c> file in the log directory, but Apache's script
    /// creates it in the snapshot directory.
    /// </summary>
    [Theory]
    [InlineData("data")]
    [InlineData("log")]
    public async Task The_initialize_file_is_accepted_in_the_data_or_log_directory_and_is_deleted_at_startup(string place)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Combine("data"));
        options.DataLogDirectory = _directory.Combine("log");
        options.CreateDatabase = false;
        string permission = _directory.Combine($"{place}/initialize");
        Directory.CreateDirectory(_directory.Combine(place));
        for (int start = 1; start <= 2; start++)
        {
            await File.WriteAllTextAsync(permission, "", TestContext.Current.CancellationToken);
            await (await TestServer.StartAsync(options)).DisposeAsync();
            Assert.False(File.Exists(permission));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Failed_start_keeps_the_initialize_file(bool isMember)
    {
        if (isMember)
            LinuxOnly.Require();
        CoordinationServerOptions options = isMember ? MemberOptions(_directory.Path) : TestServer.Options(_directory.Path);
        options.CreateDatabase = false;
        string permission = _directory.Combine("initialize");
        await File.WriteAllTextAsync(permission, "", TestContext.Current.CancellationToken);
        FailingDisk disk = new()
        {
            Calling = static (call, path) =>
            {
                if (path.EndsWith("snapshot.0", StringComparison.Ordinal))
                    throw new DiskException(call, path, 28, "No space left on device");
            },
        };
        await Assert.ThrowsAsync<DiskException>(() => TestServer.StartAsync(options, disk));

        await using TestServer server = await TestServer.StartAsync(options);
        Assert.True(await server.Host.CallAsync(static (replica, _) => replica.Ensemble is null or { IsTrusted: true }));
        Assert.False(File.Exists(permission));

        // A second process that is started by mistake must not delete the initialize file.
        CoordinationServerOptions mistaken = isMember ? MemberOptions(_directory.Path) : TestServer.Options(_directory.Path);
        await File.WriteAllTextAsync(permission, "", TestContext.Current.CancellationToken);
        await Assert.ThrowsAsync<DataDirectoryLockedException>(() => TestServer.StartAsync(mistaken));
        Assert.True(File.Exists(permission));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Start_is_refused_if_snapshots_exist_but_the_log_directory_is_lost(bool isMember)
    {
        if (isMember)
            LinuxOnly.Require();
        string data = _directory.Combine("data");
        string log = _directory.Combine("log");
        CoordinationServerOptions options = isMember ? MemberOptions(data) : TestServer.Options(data);
        options.DataLogDirectory = log;
        options.CreateDatabase = false;
        Directory.CreateDirectory(data);
        await File.WriteAllTextAsync(_directory.Combine("data/initialize"), "", TestContext.Current.CancellationToken);

        // Nothing has been written yet, so a missing log does not mean lost data.
        for (int start = 1; start <= 2; start++)
            await (await TestServer.StartAsync(options)).DisposeAsync();
        Assert.Empty(Directory.EnumerateFiles(_directory.Combine("log/version-2")));

        // Simulates a new, empty disk. A refused start must not create anything that the next start would treat as an empty log.
        Directory.Delete(log, recursive: true);
        Directory.CreateDirectory(log);
        for (int start = 1; start <= 2; start++)
        {
            DataDirectoryException rejection = await Assert.ThrowsAsync<DataDirectoryException>(() => TestServer.StartAsync(options));
            Assert.Contains(_directory.Combine("log/version-2"), rejection.Message, StringComparison.Ordinal);
        }

        // Follow the advice in the error message.
        if (isMember)
            Directory.Delete(_directory.Combine("data/version-2"), recursive: true);
        else
            await File.WriteAllTextAsync(_directory.Combine("data/initialize"), "", TestContext.Current.CancellationToken);
        await using TestServer server = await TestServer.StartAsync(options);
        Assert.Equal(isMember, await server.Host.CallAsync(static (replica, _) => replica.Ensemble is { IsTrusted: false }));
    }

    [Fact]
    public async Task Member_without_data_starts_but_votes_only_with_an_initialize_file()
    {
        LinuxOnly.Require();
        CoordinationServerOptions options = MemberOptions(_directory.Path);
        options.CreateDatabase = false;

        // The second start must not treat the files that the first start created as existing data.
        for (int start = 1; start <= 2; start++)
        {
            await using TestServer server = await TestServer.StartAsync(options);
            Assert.False(await server.Host.CallAsync(static (replica, _) => replica.Ensemble!.IsTrusted));
            Assert.Contains(server.Log, static line => line.Contains("this member does not vote", StringComparison.Ordinal));
        }

        await File.WriteAllTextAsync(_directory.Combine("initialize"), "", TestContext.Current.CancellationToken);
        for (int start = 1; start <= 2; start++)
        {
            await using TestServer server = await TestServer.StartAsync(options);
            Assert.True(await server.Host.CallAsync(static (replica, _) => replica.Ensemble!.IsTrusted));
        }
    }

    /// <summary>Options for one member of three. The other two never start.</summary>
    private static CoordinationServerOptions MemberOptions(string directory)
    {
        CoordinationServerOptions options = TestServer.Options(directory);
        options.Ensemble.MyId = 1;
        for (int id = 1; id <= 3; id++)
            options.Ensemble.Servers[id] = new() { Host = "127.0.0.1", QuorumPort = LoopbackPort.Free(), ElectionPort = LoopbackPort.Free() };
        return options;
    }
}
