using System.Text.RegularExpressions;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.FourLetter;

/// <summary>
/// Sends every four-letter command to Apache's server and Coordination's after the same requests, and compares the output.
/// </summary>
[Trait("Category", "Gate")]
public sealed partial class FourLetterWordsTests(CommandServers servers) : IClassFixture<CommandServers>
{
    private readonly CommandFixture _apacheFixture = servers.Apache;
    private readonly CommandFixture _coordinationFixture = servers.Coordination;

    [Fact]
    public async Task Simple_four_letter_commands_return_the_same_output_as_Apache()
    {
        foreach (string word in (string[])["conf", "dirs", "gtmk", "isro", "ruok", "wchs"])
            Assert.Equal(await _apacheFixture.SendMaskedAsync(word), await _coordinationFixture.SendMaskedAsync(word));
        Assert.Equal(await _apacheFixture.SendMaskedAsync("stmk", 307), await _coordinationFixture.SendMaskedAsync("stmk", 307));
        Assert.Equal(await _apacheFixture.SendMaskedAsync("gtmk"), await _coordinationFixture.SendMaskedAsync("gtmk"));
    }

    /// <summary>
    /// Coordination does not count four-letter commands as packets (docs/internals/protocol.md), so the packet counts are masked.
    /// </summary>
    [Fact]
    public async Task Srvr_and_stat_return_the_same_lines_as_Apache()
    {
        Assert.Equal(Uncounted(await _apacheFixture.SendMaskedAsync("srvr")), Uncounted(await _coordinationFixture.SendMaskedAsync("srvr")));
        Assert.Equal(Sorted(Uncounted(await _apacheFixture.SendMaskedAsync("stat"))), Sorted(Uncounted(await _coordinationFixture.SendMaskedAsync("stat"))));
    }

    [Fact]
    public async Task Cons_returns_the_same_lines_as_Apache_ignoring_order()
    {
        string apache = await _apacheFixture.SendMaskedAsync("cons");
        Assert.Contains("sid=SESSION0,lop=SETD,", apache, StringComparison.Ordinal);
        Assert.Contains("sid=SESSION1,lop=PING,est=T,to=60000,lcxid=0x4,", apache, StringComparison.Ordinal);
        Assert.Equal(Sorted(apache), Sorted(await _coordinationFixture.SendMaskedAsync("cons")));
    }

    [Fact]
    public async Task The_dump_command_lists_the_same_sessions_ephemerals_and_connections_as_Apache()
    {
        string[] apache = (await _apacheFixture.SendMaskedAsync("dump")).Split('\n');
        string[] coordination = (await _coordinationFixture.SendMaskedAsync("dump")).Split('\n');

        // Ignore the expiry buckets: whether two sessions share one depends on timing, and Apache uses another interval for connections.
        Assert.Equal(apache.Where(IsNoBucket).Select(WithoutSets).Order(StringComparer.Ordinal), coordination.Where(IsNoBucket).Select(WithoutSets).Order(StringComparer.Ordinal));
        Assert.Contains(coordination, static line => SetsLine().IsMatch(line));
        Assert.Contains(coordination, static line => BucketLine().IsMatch(line));
    }

    [Fact]
    public async Task The_lists_of_watches_by_session_and_by_path_are_the_same_as_in_Apache_except_for_order()
    {
        Assert.Equal(Blocks(await _apacheFixture.SendMaskedAsync("wchc")), Blocks(await _coordinationFixture.SendMaskedAsync("wchc")));
        Assert.Equal(Blocks(await _apacheFixture.SendMaskedAsync("wchp")), Blocks(await _coordinationFixture.SendMaskedAsync("wchp")));
        Assert.Equal(["/a/b|SESSION1", "/a|SESSION1", "/missing|SESSION0"], Blocks(await _coordinationFixture.SendMaskedAsync("wchp")));
    }

    /// <summary>The digest values are not compared, because they depend on session IDs and times.</summary>
    [Fact]
    public async Task The_hash_command_lists_digests_for_the_same_zxids_as_Apache()
    {
        string apache = DigestValue().Replace(await _apacheFixture.SendCommandAsync("hash"), ": D\n");
        Assert.Equal("80: D\n100: D\n", apache);
        Assert.Equal(apache, DigestValue().Replace(await _coordinationFixture.SendCommandAsync("hash"), ": D\n"));
    }

    [Fact]
    public async Task Envi_lists_the_same_keys_in_the_same_order_as_Apache()
    {
        string[] apache = Keys(await _apacheFixture.SendCommandAsync("envi"));
        Assert.Equal(18, apache.Count(static key => key.Contains('.', StringComparison.Ordinal)));
        Assert.Equal(apache, Keys(await _coordinationFixture.SendCommandAsync("envi")));
    }

    [Fact]
    public async Task Mntr_matches_Apache_in_metric_names_and_in_all_values_that_do_not_depend_on_time()
    {
        Dictionary<string, string> apache = Lines(await _apacheFixture.SendCommandAsync("mntr"));
        Dictionary<string, string> coordination = Lines(await _coordinationFixture.SendCommandAsync("mntr"));
        string[] exact =
        [
            "znode_count", "watch_count", "ephemerals_count", "approximate_data_size", "global_sessions", "local_sessions",
            "num_alive_connections", "outstanding_requests", "auth_failed_count", "server_state", "max_file_descriptor_count",
            "last_client_response_size", "max_client_response_size", "min_client_response_size", "response_bytes", "watch_bytes",
            "connection_request_count", "connection_drop_count", "connection_rejected", "connection_revalidate_count",
            "sessionless_connections_expired", "stale_sessions_expired", "digest_mismatches_count",
            "cnt_readlatency", "cnt_updatelatency", "cnt_propagation_latency", "cnt_snapshottime", "cnt_dbinittime",
            "cnt_node_changed_watch_count", "sum_node_changed_watch_count", "max_node_changed_watch_count", "cnt_node_children_watch_count",
            "sum_sync_processor_batch_size", "cnt_startup_txns_loaded",
        ];
        Assert.Empty(exact.Where(key => apache[$"zk_{key}"] != coordination[$"zk_{key}"])
            .Select(key => $"{key}: Apache {apache[$"zk_{key}"]}, Coordination {coordination[$"zk_{key}"]}"));
        Assert.Equal(
            [
                "zk_ready", "zk_inherit_acls", "zk_revoked_certificates",
                "zk_memory_tree_bytes", "zk_memory_tree_limit_bytes", "zk_memory_rejected_writes",
                "zk_memory_watch_bytes", "zk_memory_rejected_watches", "zk_quotas_nearly_full", "zk_unread_bytes",
                "zk_disk_rejected_writes", "zk_fsync_threshold_exceed_count", "zk_disk_free_bytes", "zk_disk_total_bytes",
            ],
            coordination.Keys.Except(apache.Keys));
    }

    [Fact]
    public async Task The_Apache_mntr_lines_that_Coordination_omits_are_documented()
    {
        IEnumerable<string> apache = Lines(await _apacheFixture.SendCommandAsync("mntr")).Keys;
        Regex[] reported =
        [
            .. from line in CompatibilityPage.Lines()
                   .SkipWhile(static line => !line.StartsWith("| Omitted keys |", StringComparison.Ordinal)).Skip(2)
                   .TakeWhile(static line => line.StartsWith('|'))
               from Match name in Code().Matches(line.Split('|')[1])
               let pattern = Regex.Escape(name.Groups["name"].Value).Replace(@"\*", ".*", StringComparison.Ordinal)
               select new Regex($"^zk_((avg|min|max|cnt|sum|p50|p95|p99|p999)_)?{pattern}$", RegexOptions.None, TimeSpan.FromSeconds(5)),
        ];
        string[] missing = [.. apache.Except(Lines(await _coordinationFixture.SendCommandAsync("mntr")).Keys)];
        Assert.Equal([], missing.Where(key => !reported.Any(pattern => pattern.IsMatch(key))));
        Assert.Equal([], reported.Where(pattern => !missing.Any(pattern.IsMatch)).Select(static pattern => pattern.ToString()));
    }

    internal static string Uncounted(string text) => Counts().Replace(text, "${key}: N");

    internal static string[] Sorted(string text) => [.. text.Split('\n').Order(StringComparer.Ordinal)];

    private static bool IsNoBucket(string line) => !BucketLine().IsMatch(line);

    private static string WithoutSets(string line) => SetsLine().Replace(line, "Sets");

    private static string[] Keys(string text) => [.. text.TrimEnd('\n').Split('\n').Select(static line => line.Split('=')[0])];

    private static Dictionary<string, string> Lines(string text) => text.TrimEnd('\n').Split('\n')
        .Select(static line => line.Split('\t', 2)).ToDictionary(static pair => pair[0], static pair => pair[1]);

    /// <summary>Splits output into blocks, each an unindented line followed by its sorted indented lines.</summary>
    private static string[] Blocks(string text)
    {
        Assert.EndsWith("\n\n", text, StringComparison.Ordinal);
        return
        [
            .. Block().Matches(text)
                .Select(static block => string.Join('|', block.Value.Trim().Split("\n\t").Take(1).Concat(block.Value.Trim().Split("\n\t").Skip(1).Order(StringComparer.Ordinal))))
                .Order(StringComparer.Ordinal),
        ];
    }

    [GeneratedRegex(@"(?<key>Received|Sent): \d+", RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex Counts();

    [GeneratedRegex(@"Sets \(\d+\)/\(\d+\):$", RegexOptions.None, 5000)]
    private static partial Regex SetsLine();

    [GeneratedRegex(@"^\d+ expire at TIME:$", RegexOptions.None, 5000)]
    private static partial Regex BucketLine();

    [GeneratedRegex(@": -?\d+\n", RegexOptions.None, 5000)]
    private static partial Regex DigestValue();

    [GeneratedRegex(@"^\S[^\n]*\n(\t[^\n]*\n)*", RegexOptions.Multiline | RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex Block();

    [GeneratedRegex(@"`(?<name>[\w*]+)`", RegexOptions.ExplicitCapture, 5000)]
    private static partial Regex Code();
}
