using System.IO.Hashing;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Tree;

public sealed class TreeDigestTests
{
    [Theory]
    [InlineData(1, 0)]
    [InlineData(20, 100)]
    [InlineData(20, 1967)]
    [InlineData(20, 1968)]
    [InlineData(20, 1969)]
    [InlineData(600, 5000)]
    public void Znode_digest_is_the_Crc32_of_its_path_data_and_stat(int pathLength, int dataLength)
    {
        byte[] path = Encoding.ASCII.GetBytes("/" + new string('p', pathLength - 1));
        var data = new byte[dataLength];
        new Random(dataLength).NextBytes(data);
        var stat = new PersistedStat
        {
            Czxid = 1,
            Mzxid = 2,
            Pzxid = 3,
            Ctime = 4,
            Mtime = 5,
            Version = 6,
            Cversion = 7,
            Aversion = 8,
            EphemeralOwner = 9,
        };
        byte[] fields = Convert.FromHexString(
            "0000000000000001000000000000000200000000000000030000000000000004000000000000000500000006000000070000000800000000" +
            "00000009");
        uint expected = Crc32.HashToUInt32([.. path, .. data, .. fields]);
        Assert.Equal(expected, TreeDigest.OfZnode(path, data, stat));
    }

    [Fact]
    public void Digest_of_a_new_tree_matches_Apache() => Assert.Equal(1371985504ul, new DataTree().Digest);

    [Fact]
    public void Digest_after_a_create_matches_Apache()
    {
        var tree = new DataTree();
        ErrorCode error = tree.Create("/a", "hello"u8.ToArray(), AclTable.OpenList, 0, 1, new Zxid(2), 1795160086030, out _);
        Assert.Equal(ErrorCode.Ok, error);
        Assert.Equal(3907538272ul, tree.Digest);
    }

    [Fact]
    public void Digest_excludes_znodes_under_zookeeper_and_includes_long_paths()
    {
        var tree = new DataTree();
        ulong before = tree.Digest;
        tree.SetData("/zookeeper/quota", [1, 2, 3], 1, new Zxid(9), 9);
        Assert.Equal(before, tree.Digest);
        tree.Create("/" + new string('ü', 2000), null, AclTable.OpenList, 0, 1, new Zxid(10), 9, out _);
        Assert.NotEqual(before, tree.Digest);
    }

    [Fact]
    public void Creating_and_deleting_a_znode_changes_the_digest_only_through_the_parents_stat()
    {
        var left = new DataTree();
        left.Create("/a", [1], AclTable.OpenList, 0, 1, new Zxid(1), 1, out _);
        left.Delete("/a", new Zxid(2), out _);
        var right = new DataTree();
        right.Create("/b", [2, 3], AclTable.OpenList, 0, 1, new Zxid(1), 1, out _);
        right.Delete("/b", new Zxid(2), out _);
        Assert.Equal(left.Digest, right.Digest);
        Assert.NotEqual(new DataTree().Digest, left.Digest);
    }
}
