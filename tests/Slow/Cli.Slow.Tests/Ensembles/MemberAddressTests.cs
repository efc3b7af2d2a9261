using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>Changes the addresses of the three TLS members that <c>init</c> writes.</summary>
[Collection(nameof(Exclusive))]
public sealed class MemberAddressTests : IAsyncLifetime
{
    private readonly ProductionEnsemble _production = new() { RelaxesTimeouts = true };

    public async ValueTask InitializeAsync() => await _production.FollowAsync("Start the ensemble");

    public ValueTask DisposeAsync() => _production.DisposeAsync();

    [Fact]
    public async Task Adding_a_member_keeps_the_addresses_that_were_edited_in_all_files()
    {
        await _production.SucceedAsync("members", "add", $"4={NewAddress()}", "--observer");
        QuorumConfiguration before = await StoredListAsync();
        await Task.WhenAll(_production.Members.Values.Select(static member => member.StopAsync(Hang.Limit)));
        QuorumConfiguration edited = new(before.Members.Select(Moved), before.Version);
        foreach (int id in _production.Members.Keys)
            await File.WriteAllTextAsync(ListFile(id, before), edited.ToFileText(withVersion: false), Cancellation);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(_production.RestartMemberAsync));

        await _production.SucceedAsync("members", "add", $"5={NewAddress()}", "--observer");

        Assert.Equal(edited.Members, (await StoredListAsync()).Members.SkipLast(1));
        await using CoordinationClient client = _production.Connect();
        EnsembleStatus status = await client.GetEnsembleStatusAsync(cancellationToken: Cancellation);
        int leader = (int)status.Leader!.Id!.Value;
        _production.Members[leader].Kill();
        await _production.SucceedAsync("create", "/without-leader").WaitAsync(TimeSpan.FromSeconds(5), Cancellation);
        await _production.RestartMemberAsync(leader);
        await _production.SucceedAsync("create", "/after");
    }

    [Fact]
    public async Task A_change_is_refused_while_only_some_members_use_an_edited_address()
    {
        QuorumConfiguration before = await StoredListAsync();
        await _production.Members[3].StopAsync(Hang.Limit);
        QuorumMember third = before.Find(3)!;
        QuorumMember moved = new(3, third.Role, [third.Addresses[0] with { ElectionPort = LoopbackPort.Free() }], null);
        QuorumConfiguration edited = new([.. before.Members.SkipLast(1), moved], before.Version);
        await File.WriteAllTextAsync(ListFile(3, before), edited.ToFileText(withVersion: false), Cancellation);
        await _production.Start("serve", "ensemble/member-3/zoo.cfg").WaitForTextAsync("serving clients", Hang.Limit, Cancellation);

        ProcessResult result = await _production.RunAsync("members", "add", $"4={NewAddress()}", "--observer");

        Assert.Contains("has member 3 at", result.Error, StringComparison.Ordinal);
        Assert.Equal(before.Version, (await StoredListAsync()).Version);
    }

    [Fact]
    public async Task A_client_follows_the_TLS_ports_in_the_member_list_and_a_new_port_opens_at_the_next_start()
    {
        string[] servers = _production.ConnectionString.Split(',');
        string[] wanted = [servers[0], servers[1], $"127.0.0.1:{LoopbackPort.Free()}"];
        await using CoordinationClient client = CoordinationClient.Create(servers[2], options =>
        {
            options.FollowEnsemble = true;
            options.Tls = new() { Enabled = true, AuthoritiesFile = PathOf("ca.pem"), CertificateFile = PathOf("admin.pem") };
        });
        foreach (QuorumMember member in (await client.GetConfigAsync(Cancellation))!.Members)
        {
            ProcessResult result = await _production.RunAsync("members", "add", $"{member.Id}={member};;{wanted[member.Id - 1]}", "--replace");
            Assert.True(result.ExitCode == 0, result.Error);
            Assert.Contains(wanted[member.Id - 1], result.Output, StringComparison.Ordinal);
            Assert.Contains("until you restart it", result.Error, StringComparison.Ordinal);
        }

        await StoredListAsync();
        await _production.Members[3].WaitForTextAsync("Restart this server", Hang.Limit, Cancellation);
        Assert.DoesNotContain("Restart this server", _production.Members[1].Output, StringComparison.Ordinal);
        await _production.Members[3].StopAsync(Hang.Limit);
        await _production.Start("serve", "ensemble/member-3/zoo.cfg").WaitForTextAsync("serving clients", Hang.Limit, Cancellation);

        // The only address in the connection string is now closed.
        await client.SyncAsync("/", Cancellation);
        await _production.SucceedAsync("ls", "/", "--server", wanted[2], "--tls-ca", PathOf("ca.pem"), "--tls-cert", PathOf("admin.pem"));
    }

    [Fact]
    public async Task A_TLS_port_is_not_listed_while_a_member_is_down()
    {
        QuorumConfiguration before = await StoredListAsync();
        string port = _production.ConnectionString.Split(',')[0].Split(':')[1];
        string[] change = ["members", "add", $"1={before.Find(1)}", "--tls-port", port, "--replace", "--force"];

        await _production.Members[3].StopAsync(Hang.Limit);
        Assert.Contains("To list a TLS port", (await _production.RunAsync(change)).Error, StringComparison.Ordinal);

        _production.Tool = ReleasedBuild.Tool;
        await _production.RestartMemberAsync(3);
        _production.Tool = ProductionEnsemble.CurrentTool;
        await _production.SucceedAsync(change);
    }

    private static string NewAddress() => $"127.0.0.1:{string.Join(':', LoopbackPort.Free(2))}";

    private static QuorumMember Moved(QuorumMember member) => QuorumMember.Parse(member.Id, $"{NewAddress()}:{member.Role}");

    private string PathOf(string name) => _production.Directory.Combine($"ensemble/{name}");

    private string ListFile(int id, QuorumConfiguration list) => PathOf($"member-{id}/zoo.cfg.dynamic.{list.Version:x}");

    /// <summary>Returns the current member list, once the <c>zoo.cfg</c> of each voter refers to it.</summary>
    private async Task<QuorumConfiguration> StoredListAsync()
    {
        await using CoordinationClient client = _production.Connect();
        await client.SyncAsync("/", Cancellation);
        QuorumConfiguration list = (await client.GetConfigAsync(Cancellation))!;
        foreach (int id in _production.Members.Keys)
        {
            await Eventually.HoldsAsync(
                async () => (await File.ReadAllTextAsync(PathOf($"member-{id}/zoo.cfg"), Cancellation))
                    .Contains(Path.GetFileName(ListFile(id, list)), StringComparison.Ordinal),
                () => $"Member {id} has not stored the list.");
        }

        return list;
    }
}
