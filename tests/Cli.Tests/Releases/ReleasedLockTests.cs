using System.Text.Json;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Releases;

/// <summary>The tool reads the wait notes of locks in tests/Releases. See eng/release-data/DeadlockContent.cs for how they were written.</summary>
public sealed class ReleasedLockTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.10.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public async Task The_wait_notes_of_an_earlier_release_name_the_endpoint_and_the_deadlock(string release)
    {
        using TempDirectory data = ReleasedFiles.Copy(release, "standalone");
        await using EmbeddedServer server =
            await EmbeddedServer.StartAsync(new() { DataDirectory = data.Path, MaxSessionTimeout = TimeSpan.FromHours(1) });
        await using TestTool tool = new();
        tool.Variables["COORDINATION_SERVER"] = server.ConnectionString;

        CommandResult listing = await tool.SucceedAsync("locks", "/deadlock");
        JsonElement locks = (await tool.SucceedAsync("locks", "/deadlock", "--json")).Json;

        const string Endpoint = "POST /transfer/{from}/{to}";
        string owner = locks[0].GetProperty("holders")[0].GetProperty("identity").GetString()!;
        Assert.Matches(@"^\S+/\d+$", owner);
        Assert.Contains(
            $"Possible deadlock: {owner} ({Endpoint}) holds /deadlock/1 and waits for /deadlock/2; "
            + $"{owner} holds /deadlock/2 and waits for /deadlock/1.",
            listing.Error,
            StringComparison.Ordinal);
        Assert.Equal(
            [true, false, false, true],
            from row in listing.Output.Split('\n')
            where row.StartsWith("/deadlock/", StringComparison.Ordinal)
            select row.Contains(Endpoint, StringComparison.Ordinal));
    }
}
