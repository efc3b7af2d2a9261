using System.Text;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class PartitionAssignorTests
{
    private readonly Random _random = new(TestSeed.Value);
    private readonly Dictionary<string, PartitionSet> _sets = new(StringComparer.Ordinal);
    private readonly List<(string Partition, string From, string? To)> _moves = [];
    private PartitionAssignment _assignment = PartitionAssignment.None;

    [Theory]
    [InlineData(59)]
    [InlineData(99)]
    [InlineData(199)]
    public void Every_partition_of_a_long_list_reaches_a_live_member_during_a_crash_loop(int count)
    {
        var set = new PartitionSet(PartitionInstances.Names(count));
        var members = new Dictionary<string, string>(StringComparer.Ordinal) { ["a"] = set.Digest, ["b"] = set.Digest, ["dead0"] = set.Digest };
        PartitionAssignment assignment = PartitionAssignor.Next(PartitionAssignment.None, members, set);
        HashSet<string> waiting = set.Keys.ToHashSet(StringComparer.Ordinal);

        for (int start = 1; start < 200; start++)
        {
            members[$"dead{start}"] = set.Digest;
            assignment = PartitionAssignor.Next(assignment, members, set);
            members.Remove($"dead{start - 2}");
            assignment = PartitionAssignor.Next(assignment, members, set);
            waiting.ExceptWith(assignment.PartitionsOf("a").Concat(assignment.PartitionsOf("b")));
        }

        Assert.Empty(waiting);
    }

    [Fact]
    public void Every_listed_partition_has_one_owner_that_lists_it_and_unused_sets_are_dropped()
    {
        for (int round = 0; round < 200; round++)
        {
            for (int changes = _random.Next(1, 4); changes > 0; changes--)
            {
                _sets.Remove($"m{_random.Next(12)}");
                _sets[$"m{_random.Next(6)}"] = new(Names(_random.Next(20)).Where(_ => _random.Next(5) > 0));
                Step(Shuffled()[0]);
            }

            Settle();
            Check(_assignment.Shares.SelectMany(static share => share.Sets).All(digest => _sets.Values.Any(set => set.Digest == digest)), "sets");
        }
    }

    [Fact]
    public void With_equal_sets_a_join_or_a_leave_moves_only_that_members_share()
    {
        for (int round = 0; round < 100; round++)
        {
            PartitionSet set = StartGroup();
            string joiner = $"m{_random.Next()}";
            _sets[joiner] = set;
            Settle();
            Check(_moves.TrueForAll(move => move.To == joiner) && _moves.Count == set.Keys.Length / _sets.Count, "join");

            _moves.Clear();
            string leaver = Shuffled()[0];
            _sets.Remove(leaver);
            Settle();
            Check(_moves.TrueForAll(move => move.From == leaver), "leave");
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void One_added_or_removed_partition_moves_at_most_one_other_in_whatever_order_the_members_learn_of_it(bool isAdded)
    {
        for (int round = 0; round < 150; round++)
        {
            string[] before = StartGroup().Keys;
            string changed = isAdded ? "new" : before[_random.Next(before.Length)];
            var after = new PartitionSet(isAdded ? [.. before, changed] : before.Where(name => name != changed));
            foreach (string member in Shuffled())
            {
                _sets[member] = after;
                foreach (string writer in Shuffled().Take(_random.Next(4)))
                    Step(writer);
            }

            Settle();
            Check(_moves.Count(move => move.Partition != changed) <= 1, string.Join(", ", _moves));
        }
    }

    [Fact]
    public void A_member_that_crashes_before_it_stores_its_new_set_delays_only_its_own_partitions()
    {
        _sets["crashed"] = _sets["leaving"] = _sets["running"] = new(Names(9));
        Settle();
        string[] own = [.. _assignment.PartitionsOf("crashed")];

        _sets["crashed"] = new(Names(10));
        _sets.Remove("leaving");
        Step("running");

        Assert.Equal(own, _assignment.PartitionsOf("crashed"));
        Assert.Equal(6, _assignment.PartitionsOf("running").Count());
    }

    [Fact]
    public void The_documented_number_of_GUIDs_fits_in_one_request()
    {
        byte[] bytes = new byte[16 * 45_000];
        _random.NextBytes(bytes);
        _sets["m"] = new(bytes.Chunk(16).Select(static guid => new Guid(guid).ToString()));
        Step("m");

        Assert.InRange(_assignment.ToBytes().Length, 1, 1_040_000);
    }

    [Theory]
    [InlineData("text")]
    [InlineData("null")]
    [InlineData("""{"version":2,"shares":[]}""")]
    [InlineData("""{"version":1,"shares":[null]}""")]
    [InlineData("""{"version":1,"shares":[{"owner":"a","sets":[],"partitions":[null]}]}""")]
    public void Other_data_is_not_read_as_an_assignment(string data) => Assert.Null(PartitionAssignment.Read(Encoding.UTF8.GetBytes(data)));

    private static string[] Names(int count) => PartitionInstances.Names(count);

    private static void Check(bool holds, string rule) => Assert.True(holds, $"{TestSeed.Variable}={TestSeed.Value}: {rule}");

    private string[] Shuffled() => [.. _sets.Keys.OrderBy(_ => _random.Next())];

    private PartitionSet StartGroup()
    {
        var set = new PartitionSet(Names(_random.Next(1, 40)));
        _sets.Clear();
        for (int members = _random.Next(1, 9); members > 0; members--)
            _sets[$"m{_random.Next(20)}"] = set;
        if (_random.Next(2) == 0)
            _assignment = PartitionAssignment.None;
        Settle();
        _moves.Clear();
        return set;
    }

    // A partition with two owners makes this method throw.
    private Dictionary<string, string> Owners() =>
        _assignment.Shares.SelectMany(static share => share.Partitions.Select(name => (name, share.Owner))).ToDictionary(StringComparer.Ordinal);

    private void Step(string writer)
    {
        Dictionary<string, string> before = Owners();
        Dictionary<string, string> members = Shuffled().ToDictionary(static id => id, id => _sets[id].Digest, StringComparer.Ordinal);
        _assignment = PartitionAssignor.Next(_assignment, members, _sets[writer]);
        Dictionary<string, string> after = Owners();
        _moves.AddRange(before.Select(old => (old.Key, old.Value, To: after.GetValueOrDefault(old.Key))).Where(static move => move.Value != move.To));
    }

    private void Settle()
    {
        Array.ForEach(Shuffled(), Step);
        PartitionAssignment settled = PartitionAssignment.Read(_assignment.ToBytes())!;
        Step(Shuffled()[0]);
        Check(_assignment.IsSameAs(settled), "idle");

        Dictionary<string, string> owners = Owners();
        Check(_sets.Values.SelectMany(static set => set.Keys).All(owners.ContainsKey), "complete");
        Check(owners.All(owner => _sets[owner.Value].Contains(owner.Key)), "listed");
        int[] counts = [.. _sets.Keys.Select(id => _assignment.PartitionsOf(id).Count())];
        Check(_sets.Values.Distinct().Skip(1).Any() || counts.Max() - counts.Min() <= 1, "even");
    }
}
