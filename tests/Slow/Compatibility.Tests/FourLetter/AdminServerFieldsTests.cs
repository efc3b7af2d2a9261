using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.FourLetter;

/// <summary>Apache's AdminServer and Coordination's return equivalent responses after the same client requests.</summary>
public sealed partial class AdminServerFieldsTests
{
    /// <summary>Commands for which Apache's response depends on the JVM or on Apache's internal request processors.</summary>
    private static readonly string[] Open = ["monitor", "system_properties", "initial_configuration"];

    private static readonly string[] Protected = ["connection_stat_reset", "observer_connection_stat_reset", "set_trace_mask", "stat_reset"];

    [Fact]
    public async Task Every_AdminServer_response_has_the_same_field_names_value_types_and_layout_as_in_Apache()
    {
        int[] ports = LoopbackPort.Free(2);
        await using ApacheServer apache = await ApacheServer.StartAsync(Options(ports[0]), Cancellation);
        await using CoordinationProcess own = await CoordinationProcess.StartAsync(Options(ports[1]), Cancellation);
        using CommandFixture apacheFixture = await CommandFixture.RunWorkloadAsync(IPEndPoint.Parse(apache.ConnectionString));
        using CommandFixture coordinationFixture = await CommandFixture.RunWorkloadAsync(IPEndPoint.Parse(own.ConnectionString));
        await own.Process.WaitForTextAsync("The AdminServer is listening", TimeSpan.FromMinutes(1), Cancellation);
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false });

        (string apacheIndex, string coordinationIndex) = await BothAsync("");
        string[] commands = [.. Link().Matches(apacheIndex).Select(static match => match.Value)];
        Assert.Equal(
            ["close_untrusted", "end_restore_hold", "restore", "snapshot", "transfer_leadership", "trust"],
            Link().Matches(coordinationIndex).Select(static match => match.Value).Except(commands));
        Assert.Equal(26, commands.Length);

        foreach (string command in commands.Except(Open).Except(Protected).Append("unknown"))
        {
            (string fromApache, string fromCoordination) = await BothAsync($"/{command}");

            // After a request moves a session to a later expiry bucket, Apache still lists the old, empty bucket.
            Assert.Equal(
                Shape(fromApache).Where(line => !line.Contains("non_mtls", StringComparison.Ordinal) && (command, line.Trim()) != ("dump", "\"0\" : [ ]")),
                Shape(fromCoordination));
        }

        foreach (string command in (string[])["ruok", "isro", "wchs", "gtmk", "lead", "voting_view", "zabstate", "obsr", "unknown"])
        {
            (string fromApache, string fromCoordination) = await BothAsync($"/{command}");
            Assert.Equal(fromApache, fromCoordination);
        }

        (string apacheMonitor, string coordinationMonitor) = await BothAsync("/monitor");
        string[] ownKeys =
        [
            "ready", "unread_bytes", "disk_rejected_writes", "fsync_threshold_exceed_count", "memory_", "admin_users",
            "inherit_acls", "quotas_nearly_full", "revoked_certificates",
        ];
        Assert.Equal([], Shape(coordinationMonitor).Except(Shape(apacheMonitor))
            .Where(line => !ownKeys.Any(key => line.Contains($"\"{key}", StringComparison.Ordinal))));
        foreach (string key in (string[])["znode_count", "watch_count", "approximate_data_size", "sum_a_write_per_namespace", "server_state"])
            Assert.Equal($"{key} {JsonElement.Parse(apacheMonitor).GetProperty(key)}", $"{key} {JsonElement.Parse(coordinationMonitor).GetProperty(key)}");

        async Task<(string Apache, string Coordination)> BothAsync(string path) => (
            await client.GetStringAsync($"http://127.0.0.1:{ports[0]}/commands{path}", Cancellation),
            await client.GetStringAsync($"http://127.0.0.1:{ports[1]}/commands{path}", Cancellation));
    }

    private static ServerProcessOptions Options(int port) => new()
    {
        TickTime = 2000,
        SystemProperties = new Dictionary<string, string>
        {
            ["zookeeper.admin.enableServer"] = "true",
            ["zookeeper.admin.serverAddress"] = "127.0.0.1",
            ["zookeeper.admin.serverPort"] = $"{port}",
        },
    };

    /// <summary>Returns the distinct lines of a JSON response, keeping the indentation and replacing each value with its type.</summary>
    private static string[] Shape(string reply) =>
    [
        .. reply.Split('\n')
            .Select(static line => Number().Replace(Text().Replace(line.TrimEnd(','), "text"), "0"))
            .Select(static line => line.Replace("0, 0", "0", StringComparison.Ordinal))
            .Distinct().Order(StringComparer.Ordinal),
    ];

    [GeneratedRegex(@"(?<=href=""/commands/)\w+", RegexOptions.None, 5000)]
    private static partial Regex Link();

    [GeneratedRegex(@"(?<=(: |\[ |, ))""[^""]*""", RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex Text();

    [GeneratedRegex(@"(?<![\w])-?\d+", RegexOptions.None, 5000)]
    private static partial Regex Number();
}
