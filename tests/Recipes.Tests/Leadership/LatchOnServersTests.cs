namespace Coordination.Recipes.Tests;

public sealed class LatchOnEmbeddedServerTests() : LatchContract(new EmbeddedFixture());
