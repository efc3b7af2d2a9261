using Coordination.Protocol;

namespace Coordination.Client.Tests;

/// <summary>Tests the local copy of a subtree, which a tree watch uses to detect changes.</summary>
public sealed class TreeCopyTests
{
    [Fact]
    public void Deleting_a_znode_deletes_its_descendants_but_not_siblings_with_the_same_prefix()
    {
        TreeCopy copy = new();
        foreach (ZnodePath path in (ZnodePath[])["/a", "/a-1", "/a-1/x", "/a/x", "/a/x/y", "/a/z", "/a0", "/a0/x"])
            copy.Replace(path, new(path, default, default), static _ => { });
        List<string> deleted = [];

        copy.Replace("/a", null, change => deleted.Add(change.Path.Value));

        Assert.Equal(["/a/z", "/a/x/y", "/a/x", "/a"], deleted);
    }
}
