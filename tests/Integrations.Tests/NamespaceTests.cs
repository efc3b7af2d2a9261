using System.Reflection;

namespace Coordination.Integrations.Tests;

public sealed class NamespaceTests
{
    /// <summary>
    /// A namespace such as <c>Coordination.Orleans</c>, even with only internal types, hides <c>Orleans</c> from all code in
    /// <c>Coordination</c>.
    /// </summary>
    [Theory]
    [InlineData("Coordination.DistributedLock")]
    [InlineData("Coordination.Orleans")]
    public void An_adapter_package_declares_no_namespace_named_after_the_package(string package) => Assert.DoesNotContain(
        Assembly.Load(package).GetTypes(), type => $"{type.Namespace}.".StartsWith($"{package}.", StringComparison.Ordinal));
}
