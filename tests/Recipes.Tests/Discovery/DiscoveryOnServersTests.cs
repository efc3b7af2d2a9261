namespace Coordination.Recipes.Tests;

public sealed class DiscoveryOnEmbeddedServerTests() : DiscoveryContract(new EmbeddedFixture());
