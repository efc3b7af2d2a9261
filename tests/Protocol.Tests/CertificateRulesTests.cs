using System.Security.Cryptography;

namespace Coordination.Protocol.Tests;

public sealed class CertificateRulesTests
{
    [Theory]
    [InlineData(1, 6)]
    [InlineData(24, 144)]
    [InlineData(90 * 24, 9 * 24 * 60)]
    [InlineData(3650 * 24, 30 * 24 * 60)]
    public void The_warning_starts_well_after_a_renewal_at_two_thirds_of_the_lifetime(int hours, int warningMinutes)
    {
        CertificateLifetime lifetime = new(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddHours(hours));

        Assert.Equal(TimeSpan.FromMinutes(warningMinutes), lifetime.NotAfter - lifetime.WarnsAt);
        Assert.False(lifetime.IsNearExpiry(lifetime.NotBefore.AddMinutes((hours * 40) + 10)));
        Assert.True(lifetime.IsNearExpiry(lifetime.WarnsAt) && lifetime.IsNearExpiry(DateTimeOffset.MaxValue));
    }

    [Fact]
    public void A_missing_Windows_profile_is_explained_but_a_wrong_password_is_not_blamed_on_it()
    {
        CryptographicException fileNotFound = new(unchecked((int)0x80070002)), wrongPassword = new(unchecked((int)0x80070056));

        Assert.Contains("Load User Profile", CertificateLoader.ExplainOnWindows(fileNotFound), StringComparison.Ordinal);
        Assert.Null(CertificateLoader.ExplainOnWindows(wrongPassword));
    }
}
