using Coordination.Cli.Certificates;
using Coordination.Cli.Ensembles;
using Coordination.Cli.Servers;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Releases;

/// <summary>Reads and refreshes the folders that a release wrote for one server, before and after it grew.</summary>
public sealed class ReleasedFolderTests
{
    public static TheoryData<string> Releases => [.. ReleasedFiles.Since("0.6.0")];

    [Theory]
    [MemberData(nameof(Releases))]
    public void The_folder_of_one_server_is_current_until_it_grows_and_then_changes_only_its_members(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "one-member");
        string[] before = File.ReadAllLines(copy.Combine("member-1/zoo.cfg"));
        QuorumMember first = QuorumMember.Parse(1, "zk1.example:2888:3888");
        QuorumMember second = QuorumMember.Parse(2, "zk2.example:2888:3888");
        QuorumMember joining = QuorumMember.Parse(3, "zk3.example:2888:3888:observer");
        QuorumMember placeholder = JoinPlaceholder.For(3, "zk3.example");
        Assert.Empty(ListsOf(copy.Path, new([first, joining, placeholder], version: 1)).Outdated);

        ListsOf(copy.Path, new([first, second, joining, placeholder], version: 2)).Refresh();

        Assert.Equal([.. before[1..^1], $"server.1={first}", $"server.2={second}"], File.ReadAllLines(copy.Combine("member-1/zoo.cfg"))[1..]);
        Assert.False(File.Exists(copy.Combine("member-1/data/initialize")));
    }

    [Theory]
    [MemberData(nameof(Releases))]
    public void The_folders_of_a_server_that_has_grown_get_all_three_members(string release)
    {
        using TempDirectory copy = ReleasedFiles.Copy(release, "grown");
        QuorumConfiguration members = new(Enumerable.Range(1, 3).Select(static id => QuorumMember.Parse(id, $"127.0.0.{id}:2888:3888")), version: 1);

        ListsOf(copy.Combine("ensemble"), members).Refresh();

        Assert.All(members.Members, member => Assert.True(MemberFolder.Find(copy.Combine("ensemble"), MemberFolder.NameOf(member.Id))!.Lists(members)));
        Assert.Empty(Directory.GetFiles(copy.Combine("ensemble"), "initialize", SearchOption.AllDirectories));
    }

    private static FolderLists ListsOf(string directory, QuorumConfiguration members)
    {
        ConnectionContext settings = new() { Server = "zk1.example:2281", TlsCa = Path.Combine(directory, "ca.pem") };
        FolderLists? lists = FolderLists.Find(new EnsembleFolder(settings, directory, Path.Combine(directory, "authority")), members);
        Assert.NotNull(lists);
        return lists;
    }
}
