using FsCheck;
using FsCheck.Fluent;

namespace Coordination.Protocol.Tests.Quorum;

public sealed class QuorumConfigurationTests
{
    /// <summary>The expected texts were produced by Apache's own parser and writer.</summary>
    [Fact]
    public void A_configuration_is_parsed_and_formatted_as_Apache_does()
    {
        string[] cases = Recording.Text("configurations.txt").Split("\n====\n", StringSplitOptions.RemoveEmptyEntries);
        Assert.True(cases.Length > 10);
        foreach (string pair in cases)
        {
            string[] parts = pair.Split("\n----\n");
            QuorumConfiguration configuration = QuorumConfiguration.Parse(parts[0]);
            Assert.Equal(parts[1].Trim('\n'), configuration.ToString());
            Assert.Equal(parts[2].Trim('\n'), configuration.ToFileText(withVersion: false));
            Assert.Equal(parts[3].Trim('\n'), configuration.ToFileText(withVersion: true));

            QuorumConfiguration again = QuorumConfiguration.Parse(configuration.ToString());
            Assert.True(again.HasSameMembers(configuration));
            Assert.Equal(configuration.Version, again.Version);
        }
    }

    [Theory]
    [MemberData(nameof(Refused))]
    public void A_configuration_that_Apache_rejects_is_rejected_with_the_line_number(int number)
    {
        string text = RefusedTexts[number];
        QuorumConfigurationException error = Assert.Throws<QuorumConfigurationException>(() => QuorumConfiguration.Parse(text));
        if (error.Line > 0)
            Assert.StartsWith($"Line {error.Line}: '{text.Split('\n')[error.Line - 1]}'", error.Message, StringComparison.Ordinal);
    }

    public static TheoryData<int> Refused => [.. Enumerable.Range(0, RefusedTexts.Length)];

    // The recording is older than Apache 3.10, which accepts a second client port.
    private static string[] RefusedTexts =>
    [
        .. Recording.Text("refused.txt").Split("\n====\n", StringSplitOptions.RemoveEmptyEntries).Where(static text => text != "server.1=a:1:2;1;2"),
    ];

    [Theory]
    [InlineData(";2181;2281", ";0.0.0.0:2181;0.0.0.0:2281")]
    [InlineData(";;2281", ";;0.0.0.0:2281")]
    [InlineData(";;[::1]:2281", ";;[0:0:0:0:0:0:0:1]:2281")]
    [InlineData(";a:2181;b:2181", ";a:2181;b:2181")]
    [InlineData(";2181;", ";0.0.0.0:2181")]
    public void A_member_can_join_with_the_client_ports_of_Apache_3_10(string ports, string formatted)
    {
        QuorumConfiguration next = QuorumReconfiguration.Apply(QuorumConfiguration.Parse("server.1=c:1:2"), new($"server.2=a:1:2{ports}", null, null, -1), 5);

        Assert.Equal($"a:1:2:participant{formatted}", next.Find(2)!.ToString());
        Assert.True(QuorumConfiguration.Parse(next.ToString()).HasSameMembers(next));
        Assert.NotEqual(QuorumMember.Parse(2, "a:1:2"), next.Find(2));
    }

    [Theory]
    [InlineData("server.1=a:1:2\nserver.01=a:3:4", 2, "duplicate entry for server 1")]
    [InlineData("server.1=:1:2", 1, "not of the form")]
    [InlineData("server.1=a:1:2\ngroup.1=1\nweight.1=-1", 3, "'-1' where a number is expected")]
    [InlineData("server.1=a:1:2\nserver.2=a:3:4:observer\ngroup.1=1:2", 3, "lists server 2, which is not a participant")]
    [InlineData("server.1=a:1:2\nserver.2=a:3:4\ngroup.1=1:2\nweight.1=9223372036854775807", 3, "total weight is too large")]
    [InlineData("server.1=a:1:2\nversion=-1", 2, "hexadecimal")]
    [InlineData("server.1=a:1:2;3;4;5", 1, "more than two client addresses")]
    [InlineData("server.1=a:1:2;3;a:3", 1, "same port for plain-text and TLS")]
    [InlineData("server.1=a:1:2;;x", 1, "not of the form")]
    [InlineData("server.1=[::1:1:2", 1, "not of the form")]
    [InlineData("server.1=[1.2.3.4]:1:2", 1, "not of the form")]
    [InlineData("server.1=a:1:65536", 1, "has an invalid port")]
    public void A_configuration_mistake_that_Apache_accepts_or_explains_poorly_is_rejected_with_its_line(
        string text, int line, string detail)
    {
        QuorumConfigurationException error = Assert.Throws<QuorumConfigurationException>(() => QuorumConfiguration.Parse(text));
        Assert.Equal(line, error.Line);
        Assert.Contains(detail, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_line_yields_the_role_and_all_addresses()
    {
        QuorumMember member = QuorumMember.Parse(7, "b:1:2:OBSERVER|[2001:db8::a]:3:4:observer;[::1]:2181");
        Assert.Equal((7, QuorumRole.Observer, false), (member.Id, member.Role, member.IsParticipant));
        Assert.Equal([new("2001:db8:0:0:0:0:0:a", 3, 4), new("b", 1, 2)], member.Addresses);
        Assert.Equal(new HostPort("0:0:0:0:0:0:0:1", 2181), member.ClientAddress);
        Assert.Equal("[2001:db8:0:0:0:0:0:a]:3:4|b:1:2:observer;[0:0:0:0:0:0:0:1]:2181", member.ToString());
        Assert.Equal(new HostPort("b", 2), member.Addresses[1].Election);
        Assert.Equal(new HostPort("b", 1), member.Addresses[1].Quorum);
    }

    [Fact]
    public void Comparing_the_members_of_two_configurations_ignores_line_order_and_configuration_version()
    {
        QuorumConfiguration one = QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2\nversion=10");
        QuorumConfiguration other = QuorumConfiguration.Parse("version=ff\nserver.2=b:1:2:participant\nserver.1=a:1:2");
        Assert.True(one.HasSameMembers(other));
        Assert.Equal((0x10, 0xff), (one.Version, other.Version));
        Assert.False(one.HasSameMembers(QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2:observer")));
        Assert.False(one.HasSameMembers(QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2;5")));
        Assert.False(one.HasSameMembers(QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2\ngroup.1=1:2")));
        Assert.Equal(0xff, one.WithVersion(0xff).Version);
    }

    [Fact]
    public void The_last_of_two_lines_with_the_same_key_wins() =>
        Assert.Equal("b", QuorumConfiguration.Parse("server.1=a:1:2\nserver.1=b:1:2").Find(1)!.Addresses[0].Host);

    [Fact]
    public void Only_participants_have_a_weight()
    {
        QuorumConfiguration configuration = QuorumConfiguration.Parse(
            "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2:observer\ngroup.1=1\ngroup.2=2\nweight.2=5\nweight.3=9");
        Assert.True(configuration.IsHierarchical);
        Assert.Equal([1, 5, 0, 0], new long[] { 1, 2, 3, 4 }.Select(configuration.WeightOf));
        Assert.Null(configuration.Find(4));
    }

    /// <summary>
    /// The observer's weight must be written back, because Apache cannot parse a group if one of its members has no weight line.
    /// </summary>
    [Fact]
    public void An_observer_with_a_weight_can_be_in_a_group_and_round_trips()
    {
        const string Text = "server.1=a:1:2:participant\nserver.2=b:1:2:observer\ngroup.1=1:2\nweight.1=1\nweight.2=5\nversion=0";
        QuorumConfiguration configuration = QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2:observer\ngroup.1=1:2\nweight.2=5");
        Assert.Equal((6, 0), (Assert.Single(configuration.Groups).Weight, configuration.WeightOf(2)));
        Assert.Equal(Text, configuration.ToString());
        Assert.True(configuration.HasSameMembers(QuorumConfiguration.Parse(Text)));
        Assert.False(configuration.HasSameMembers(QuorumConfiguration.Parse(Text.Replace("weight.2=5", "weight.2=4", StringComparison.Ordinal))));
    }

    [Fact]
    public void A_random_configuration_round_trips()
    {
        var ports = Gen.Choose(1, 30_000);
        var addresses =
            from host in Gen.Elements("a.invalid", "10.0.0.1", "0:0:0:0:0:0:0:1", "fe80:0:0:0:1:2:3:4", "localhost")
            from quorum in ports
            from election in ports
            select new QuorumAddress(host, quorum, election + 30_000);
        var members =
            from role in Gen.Elements(QuorumRole.Participant, QuorumRole.Observer)
            from list in addresses.ArrayOf(1).Or(addresses.ArrayOf(3))
            from client in Gen.Elements<HostPort?>(null, new("0.0.0.0", 2181), new("0:0:0:0:0:0:0:2", 1), new("h", 65535))
            select (role, list, client);
        var configurations =
            from list in members.ArrayOf(5)
            from version in Generators.Longs
            select new QuorumConfiguration(list.Select((member, i) => new QuorumMember(i * 3, member.role, member.list, member.client)), version & long.MaxValue);
        Verify(configurations, configuration =>
        {
            QuorumConfiguration again = QuorumConfiguration.Parse(configuration.ToString());
            return again.HasSameMembers(configuration) && again.Version == configuration.Version && again.ToString() == configuration.ToString()
                && QuorumConfiguration.Parse(configuration.ToFileText(withVersion: true)).ToString() == configuration.ToString();
        });
    }

    [Fact]
    public void Random_text_round_trips_or_throws_a_configuration_error()
    {
        string[] words =
        [
            "server.", "server.1", "=", "a:1:2", ":", "|", ";", "[", "]", "::1", "observer", "participant", "group.1", "weight.1", "version", "ff", "-", "9",
            "99999999999999999999", "\n", "\\", " ", "#", "\ud800",
        ];
        Verify(Gen.Choose(0, 14).SelectMany(count => Gen.Elements(words).ArrayOf(count)), parts =>
        {
            try
            {
                string text = QuorumConfiguration.Parse(string.Concat(parts)).ToString();
                return QuorumConfiguration.Parse(text).ToString() == text;
            }
            catch (QuorumConfigurationException error)
            {
                return error.Line >= 0 && error.Message.Length > 0;
            }
        });
    }

    private static void Verify<T>(Gen<T> values, Func<T, bool> rule) =>
        Check.One(Generators.Runs(1000), Prop.ForAll(values.ToArbitrary(), rule));
}
