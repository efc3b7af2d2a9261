using System.Text;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Tests which configurations must have a quorum in addition to the member list that a server starts with.</summary>
public sealed class ConfigurationFilesTests
{
    private const string Three = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n";
    private const string Five = Three + "server.4=d:1:2\nserver.5=e:1:2\n";
    private const long First = 0x1_0000_0000;

    /// <summary>
    /// An application's member list may be outdated and have a smaller quorum. The list in a <c>zoo.cfg</c> is authoritative, as in Apache.
    /// </summary>
    [Fact]
    public void Stored_member_list_must_also_have_a_quorum_unless_it_is_overridden()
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
    public void Stored_configuration_must_have_a_quorum_even_if_it_does_not_list_this_server(string? file)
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
    public void Proposed_configuration_is_kept_if_it_was_logged_or_is_a_leaders_first_proposal(long proposed, long shown, long expected)
    {
        EnsembleOptions options = Started(Three, 0);
        options.Proposed = QuorumConfiguration.Parse(Three).WithVersion(proposed);
        Assert.Equal(expected, ConfigurationFiles.ProposedOf(options, shown == 0 ? new RecoveredState() : Showing(Five, shown))?.Version ?? 0);
    }

    /// <summary>
    /// The previous configuration does not list this server. Its quorum must still approve the change, regardless of <c>zoo.cfg</c>.
    /// </summary>
    [Fact]
    public void Server_being_added_uses_the_previous_configuration_as_the_committed_one()
    {
        QuorumConfiguration before = QuorumConfiguration.Parse("server.2=b:1:2\nserver.3=c:1:2\n").WithVersion(First + 5);
        QuorumConfiguration next = QuorumConfiguration.Parse(Three).WithVersion(First + 7);
        Assert.Equal(1, ConfigurationFiles.FindOwn(before, next, 1)?.Id);
        Assert.Null(ConfigurationFiles.FindOwn(before, next.WithVersion(First + 3), 1));

        EnsembleOptions options = Started(Three, 0);
        options.Replaced = before;
        Assert.Same(before, ConfigurationFiles.CommittedOf(options, next));

        // A server that is in neither list must not help former members to complete the change either.
        Assert.Same(before, ConfigurationFiles.CommittedOf(options, before.WithVersion(First + 7)));

        // Without a pending change, the operator's list applies.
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
