using System.Text;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Configuration;

/// <summary>
/// A starting server may find a member list in its data that differs from the configured list. Tests when the server needs a quorum of both
/// lists.
/// </summary>
public sealed class ConfigurationFilesTests
{
    private const string Three = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n";
    private const string Five = Three + "server.4=d:1:2\nserver.5=e:1:2\n";
    private const long First = 0x1_0000_0000;

    /// <summary>
    /// A member list set in code may be outdated and have a smaller quorum, so the stored list must count too. A list in <c>zoo.cfg</c>
    /// always overrides the stored list, as in Apache.
    /// </summary>
    [Fact]
    public void Member_list_stored_in_the_tree_counts_as_a_pending_reconfiguration_unless_it_is_overridden()
    {
        RecoveredState state = Showing(Five, First + 7);
        EnsembleOptions options = Started(Three, 0);
        Assert.Equal(First + 7, ConfigurationFiles.ProposedOf(options, state)?.Version);

        options.OverridesStoredList = true;
        Assert.Null(ConfigurationFiles.ProposedOf(options, state));

        options.OverridesStoredList = false;
        options.ConfigurationFile = "zoo.cfg";
        Assert.Null(ConfigurationFiles.ProposedOf(options, state));
        Assert.Null(ConfigurationFiles.ProposedOf(Started(Five, First + 7), state));
    }

    /// <summary>Apache servers may have committed such a configuration. This server must still start.</summary>
    [Fact]
    public void Stored_configuration_with_too_many_voters_is_ignored()
    {
        string many = string.Concat(Enumerable.Range(1, 300).Select(static id => $"server.{id}=a:{id}:{id + 1000}\n"));
        Assert.Null(ConfigurationFiles.ProposedOf(Started(Three, 0), Showing(many, First + 7)));
    }

    /// <summary>The server may have been removed, or may never have been a member.</summary>
    [Theory]
    [InlineData(null)]
    [InlineData("zoo.cfg")]
    public void Member_list_stored_in_the_tree_counts_as_a_pending_reconfiguration_even_if_it_omits_this_server(string? file)
    {
        EnsembleOptions options = Started(Three, 0);
        options.ConfigurationFile = file;
        Assert.Equal(First + 7, ConfigurationFiles.ProposedOf(options, Showing("server.2=b:1:2\nserver.3=c:1:2\n", First + 7))?.Version);
    }

    [Theory]
    [InlineData(First, 0, First)]
    [InlineData(First + 9, First + 9, First + 9)]
    [InlineData(First + 9, First + 7, First + 7)]
    [InlineData((2 * First), First + 7, 2 * First)]
    [InlineData(First + 9, 0, 0)]
    public void Pending_reconfiguration_survives_a_restart_if_it_was_logged_or_is_a_leaders_first_proposal(
        long proposed, long shown, long expected)
    {
        EnsembleOptions options = Started(Three, 0);
        options.Proposed = QuorumConfiguration.Parse(Three).WithVersion(proposed);
        Assert.Equal(expected, ConfigurationFiles.ProposedOf(options, shown == 0 ? new RecoveredState() : Showing(Five, shown))?.Version ?? 0);
    }

    /// <summary>A quorum of the previous members must approve the addition, even if <c>zoo.cfg</c> already has the new list.</summary>
    [Fact]
    public void Joining_server_treats_the_previous_member_list_as_committed_while_the_reconfig_that_adds_it_is_pending()
    {
        QuorumConfiguration before = QuorumConfiguration.Parse("server.2=b:1:2\nserver.3=c:1:2\n").WithVersion(First + 5);
        QuorumConfiguration next = QuorumConfiguration.Parse(Three).WithVersion(First + 7);
        Assert.Equal(1, ConfigurationFiles.FindOwn(before, next, 1)?.Id);
        Assert.Null(ConfigurationFiles.FindOwn(before, next.WithVersion(First + 3), 1));

        EnsembleOptions options = Started(Three, 0);
        options.Replaced = before;
        Assert.Same(before, ConfigurationFiles.CommittedOf(options, next));

        // The previous member list also applies to a server that is in neither the previous nor the proposed list.
        Assert.Same(before, ConfigurationFiles.CommittedOf(options, before.WithVersion(First + 7)));

        // Without a pending reconfiguration, the configured member list applies.
        Assert.Same(options.Members, ConfigurationFiles.CommittedOf(options, null));
        options = Started(Five, First + 6);
        options.Replaced = before;
        Assert.Same(options.Members, ConfigurationFiles.CommittedOf(options, next));
    }

    private static EnsembleOptions Started(string members, long version)
    {
        QuorumConfiguration list = QuorumConfiguration.Parse(members).WithVersion(version);
        return new EnsembleOptions { Members = list, Own = list.Find(1) };
    }

    private static RecoveredState Showing(string members, long version)
    {
        RecoveredState state = new();
        byte[] text = Encoding.UTF8.GetBytes(QuorumConfiguration.Parse(members).WithVersion(version).ToString());
        Assert.NotNull(state.Tree.SetData(ReconfigOperation.ConfigPath, text, ReconfigOperation.ConfigVersion, new Zxid(version), time: 0));
        return state;
    }
}
