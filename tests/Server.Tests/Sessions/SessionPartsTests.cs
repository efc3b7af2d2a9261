using Coordination.Server.Sessions;

namespace Coordination.Server.Tests.Sessions;

public sealed class SessionPartsTests
{
    [Theory]
    [InlineData(0x0100000000000001L, "054cc74a37327db215e702e20c73f005")]
    [InlineData(0x100000000000000aL, "64f1a94a57acd90ae03507bb2e1f5707")]
    public void Session_password_matches_the_one_that_Apache_computes(long id, string expected)
    {
        byte[] password = SessionPassword.For(id);
        Assert.Equal(expected, Convert.ToHexStringLower(password));
        Assert.True(SessionPassword.Matches(id, password));
        Assert.False(SessionPassword.Matches(id, password.AsSpan(0, 15)));
        Assert.False(SessionPassword.Matches(id + 1, password));
    }

    [Fact]
    public void No_password_is_accepted_for_session_id_zero() => Assert.False(SessionPassword.Matches(0, SessionPassword.For(0)));

    [Fact]
    public void Session_ids_combine_the_server_id_and_the_clock_and_then_increment()
    {
        var ids = new SessionIds(1, 0x12_3456_789A);
        Assert.Equal(0x0112_3456_789A_0000, ids.Next());
        Assert.Equal(0x0112_3456_789A_0001, ids.Next());
    }

    [Fact]
    public void Session_id_uses_only_forty_bits_of_the_clock() => Assert.Equal(0x05FF_FFFF_FFFF_0000, new SessionIds(5, -1).Next());

    [Fact]
    public void Session_id_generator_skips_the_ephemeralOwner_value_that_marks_containers() =>
        Assert.Equal(long.MinValue + 1, new SessionIds(0x80, 0).Next());

    [Theory]
    [InlineData(0, 4000, 6000)]
    [InlineData(1999, 4000, 6000)]
    [InlineData(2000, 4000, 8000)]
    [InlineData(2001, 4001, 8000)]
    public void Session_deadline_is_rounded_up_to_the_next_tick(long now, int timeout, long expected) =>
        Assert.Equal(expected, new SessionExpiry(2000).DeadlineOf(now, timeout));

    [Fact]
    public void Sessions_expire_in_deadline_order_and_ties_are_broken_by_their_last_activity()
    {
        var expiry = new SessionExpiry(1000);
        Session[] sessions = [new(1, 5000), new(2, 2000), new(3, 5000), new(4, 2000)];
        foreach (Session session in sessions)
            expiry.Touch(session, 0);
        expiry.Touch(sessions[1], 10);
        Assert.Equal(3000, expiry.NextDeadline);
        Assert.Null(expiry.TakeExpired(2999));
        Assert.Equal([2, 4], Take(3000));
        Assert.Equal(6000, expiry.NextDeadline);
        Assert.Equal([1, 3], Take(100_000));
        Assert.Equal(long.MaxValue, expiry.NextDeadline);

        List<long> Take(long now)
        {
            var ids = new List<long>();
            while (expiry.TakeExpired(now) is { } session)
                ids.Add(session.Id);
            return ids;
        }
    }

    [Fact]
    public void EndedSessions_forgets_a_session_on_time_even_if_no_other_session_ends()
    {
        var ended = new EndedSessions(1000);
        ended.Add(1, 0);
        ended.Add(2, 500);
        Assert.True(ended.Contains(1, 999));
        Assert.False(ended.Contains(1, 1000));
        Assert.True(ended.Contains(2, 1499));
        Assert.Equal(1, ended.Count);
        Assert.False(ended.Contains(2, 1500));
        Assert.Equal(0, ended.Count);
    }

    [Fact]
    public void Touching_a_session_can_extend_or_shorten_its_deadline()
    {
        var expiry = new SessionExpiry(1000);
        var session = new Session(1, 5000);
        expiry.Touch(session, 0);
        expiry.Touch(session, 4000);
        Assert.Equal(10_000, expiry.NextDeadline);
        session.NegotiatedMilliseconds = 2000;
        expiry.Touch(session, 4000);
        Assert.Equal(7000, expiry.NextDeadline);
        expiry.Remove(session);
        expiry.Remove(session);
        Assert.Equal(long.MaxValue, expiry.NextDeadline);
    }
}
