using Coordination.Protocol;
using Coordination.Server.Tree;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>Compares a server's znodes and sessions with the model. Both must be at the same zxid.</summary>
internal static class TreeComparison
{
    // The root and the system znodes.
    private static readonly string[] Given = ["", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"];

    public static void Run(SimulatedServer server, Model model)
    {
        CompareZnodes(server, model);
        CompareSessions(server, model);
    }

    public static void CompareZnodes(SimulatedServer server, Model model)
    {
        DataTree tree = server.Replica!.State.Tree;
        int count = 0;
        foreach (string given in Given)
        {
            if (tree.Find(given) is not null)
                count++;
        }

        foreach (string path in model.Tree.Paths)
        {
            if (path is "/" or ModelQuotas.Root)
                continue;
            ModelNode expected = model.Tree.History(path).Present;
            Znode? found = tree.Find(path);
            if (expected.Exists != found is not null)
                throw new ViolationException("D2", $"{server}: {path} {(expected.Exists ? "is missing" : "should not exist")}");
            if (found is not { } znode)
                continue;

            count++;
            if (znode.ToWireStat() != expected.WireStat)
                throw new ViolationException("D2", $"{server}: {path} has {znode.ToWireStat()}, but the model expects {expected.WireStat}");
            if (!znode.Data.Span.SequenceEqual(expected.Data))
                throw new ViolationException("D2", $"{server}: {path} has different data than the model");
            Acl[] list = tree.Acls.Get(znode.AclId);
            if (!list.SequenceEqual(ModelNode.AclOf(expected.IsHidden)))
                throw new ViolationException("D2", $"{server}: {path} has the wrong ACL {string.Join(", ", list)}");
        }

        if (count != tree.Count)
            throw new ViolationException("D2", $"{server} has {tree.Count} znodes, but the model expects {count}");
    }

    private static void CompareSessions(SimulatedServer server, Model model)
    {
        string found = Describe(server.Replica!.State.Sessions.Ordered().Select(static session => (session.Id, session.TimeoutMilliseconds)));
        string expected = Describe(model.LivingSessions);
        if (found != expected)
            throw new ViolationException("N2", $"{server} has the sessions {found}, but the model expects {expected}");
    }

    private static string Describe(IEnumerable<(long Id, int Timeout)> sessions) =>
        string.Join(", ", sessions.Select(static session => $"0x{session.Id:x} ({session.Timeout} ms)"));
}
