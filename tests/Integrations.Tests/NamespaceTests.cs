using System.Reflection;

namespace Coordination.Integrations.Tests;

public sealed class NamespaceTests
{
    /// <summary>Even an internal type creates its namespace, which then hides that name from all code inside <c>Coordination</c>.</summary>
    [Theory]
    [InlineData("Coordination.DistributedLock")]
    [InlineData("Coordination.Orleans")]
    public void A_package_declares_no_namespace_with_its_own_name(string package) => Assert.DoesNotContain(
        Assembly.Load(package).GetTypes(), type => $"{type.Namespace}.".StartsWith($"{package}.", StringComparison.Ordinal));
}
