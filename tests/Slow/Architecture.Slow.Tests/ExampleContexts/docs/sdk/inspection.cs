global using Coordination.Recipes.Inspection;
